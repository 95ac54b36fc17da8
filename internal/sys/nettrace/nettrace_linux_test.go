package nettrace

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TestCalls traces the starting thread itself, which has the same filter as its children.
func TestCalls(t *testing.T) {
	if err := Available(); err != nil {
		t.Skip(err)
	}
	for _, host := range []string{"127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(host)})
			if err != nil {
				t.Skip(err)
			}
			defer c.Close()
			l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(host)})
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			to := c.LocalAddr().(*net.UDPAddr)
			seen := make(chan string, 100)
			observe := func(c Call) { seen <- fmt.Sprint(c.number, c.Protocol(), c.Destinations()) }
			err = Tracer{Observe: observe, Done: t.Context().Done()}.start(func() {
				c.WriteTo([]byte{1}, to)
				c.WriteMsgUDP([]byte{1}, nil, to)
				sendTwice(c)
				if conn, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr)); err != nil {
					t.Error(err)
				} else {
					conn.Close()
				}
			})
			if err != nil {
				t.Fatal(err)
			}
			c.WriteTo([]byte{1}, to) // other threads are not traced
			var got []string
			for len(seen) > 0 {
				got = append(got, <-seen)
			}
			want := []string{
				fmt.Sprintf("%d 17 [%v]", unix.SYS_SENDTO, to), fmt.Sprintf("%d 17 [%v]", unix.SYS_SENDMSG, to),
				fmt.Sprintf("%d 17 [%v %[2]v]", unix.SYS_SENDMMSG, to), fmt.Sprintf("%d 6 [%v]", unix.SYS_CONNECT, l.Addr()),
			}
			if got = slices.Compact(got); !slices.Equal(got, want) { // a signal may restart a call
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// sendTwice has a socket send itself two empty datagrams by sendmmsg.
func sendTwice(c *net.UDPConn) {
	raw, _ := c.SyscallConn()
	raw.Control(func(fd uintptr) {
		var name [unix.SizeofSockaddrInet6]byte
		size := uint32(len(name))
		unix.Syscall(unix.SYS_GETSOCKNAME, fd, uintptr(unsafe.Pointer(&name)), uintptr(unsafe.Pointer(&size)))
		var messages [2]struct {
			unix.Msghdr
			_ uint32
		}
		for i := range messages {
			messages[i].Name, messages[i].Namelen = &name[0], size
		}
		unix.Syscall6(unix.SYS_SENDMMSG, fd, uintptr(unsafe.Pointer(&messages)), 2, 0, 0, 0)
	})
}

func TestSecondListener(t *testing.T) {
	var second error
	if err := (Tracer{Observe: func(Call) {}, Done: t.Context().Done()}).start(func() { _, second = install(true) }); err != nil {
		t.Skip(err)
	}
	if second == nil || !strings.Contains(second.Error(), "already run under one") {
		t.Errorf("got %v, want an error that names the other listener", second)
	}
}

func TestSetuidIsNotTraced(t *testing.T) {
	if err := Available(); err != nil {
		t.Skip(err)
	}
	path := t.TempDir() + "/program"
	if err := os.WriteFile(path, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[os.FileMode]bool{0o700: true, 0o700 | os.ModeSetuid: false} {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		traced := false
		tracer := &Tracer{Sync: func(int, int) unix.Errno { return unix.EDOM }, Done: t.Context().Done()}
		start := func() (bool, error) { traced = unix.Syncfs(1<<30) == unix.EDOM; return true, nil }
		if started, _ := Launch(tracer, path, start); !started || traced != want {
			t.Errorf("%v: started %t, traced %t", mode, started, traced)
		}
	}
}
