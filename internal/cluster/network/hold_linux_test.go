package network

import (
	"context"
	"net"
	"net/netip"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/testenv"
)

// TestHoldWhileForking: a child that was forked and does not run its program yet
// has copies of all descriptors. None of them may keep the port from its node.
func TestHoldWhileForking(t *testing.T) {
	testenv.NeedExtended(t)
	a, err := New(string(PerNode), "")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	host, err := a.host() // which no other process tries ports of
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
					exec.Command("/proc/self/exe", "-test.run=^$").Run()
				}
			}
		})
	}
	defer wg.Wait()
	defer close(done)
	for i := range 5000 {
		addr := netip.AddrPortFrom(host, uint16(firstPort+i))
		h, err := hold(addr)
		if err != nil {
			continue // somebody else's
		}
		c, err := net.ListenPacket("udp", addr.String())
		if err != nil {
			t.Fatalf("port %d: %v", addr.Port(), err)
		}
		c.Close()
		h.Close()
	}
}

// plain listens as python's TCPServer does: without SO_REUSEADDR.
func plain(addr string) (net.Listener, error) {
	c := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 0) })
		return err
	}}
	return c.Listen(context.Background(), "tcp", addr)
}

// TestFreeForAll: whoever is given an address can listen there, the second time,
// too, when the kernel remembers connections of the first.
func TestFreeForAll(t *testing.T) {
	modes(t, func(t *testing.T, mode Mode) {
		l, err := open(t, mode, "").Lease(1, []string{"http"})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Release()
		addr := l.Addr(0, "http")
		if s, err := plain(addr); err == nil {
			s.Close()
			t.Errorf("a stranger can listen on %s, which is held", addr)
		}
		// 250 ms is as late as a FIN that had to be retransmitted.
		for _, late := range []time.Duration{0, 250 * time.Millisecond, 0, 0} {
			l.Free(addr)
			s, err := plain(addr)
			if err != nil {
				t.Fatal(err)
			}
			client, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			server, err := s.Accept()
			if err != nil {
				t.Fatal(err)
			}
			server.Close() // the side that closes first remembers
			client.Read(make([]byte, 1))
			time.AfterFunc(late, func() { client.Close() })
			s.Close()
			l.Hold(addr)
		}
	})
}

func TestPortsOfOthers(t *testing.T) {
	a, b := open(t, Ports, "23456-23457"), open(t, Ports, "23456-23457")
	first, err := a.Lease(1, []string{"http"})
	if err != nil {
		t.Skip(err) // somebody has them
	}
	defer first.Release()
	first.Free(first.Addr(0, "http"))
	if second, err := b.Lease(1, []string{"http"}); err == nil {
		defer second.Release()
		if second.Addr(0, "http") == first.Addr(0, "http") {
			t.Errorf("%s is given to another test binary, while its program starts", first.Addr(0, "http"))
		}
	}
}
