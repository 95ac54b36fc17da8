package host

import (
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
)

// TestSockets finds a listener and both ends of a connection, of this process and in its
// network.
func TestSockets(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp4", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	open, err := OpenSockets(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	listener, dialler := l.Addr().(*net.TCPAddr).AddrPort(), c.LocalAddr().(*net.TCPAddr).AddrPort()
	var found, connected int
	for s, err := range Sockets(os.Getpid(), "tcp") {
		if err != nil {
			t.Fatal(err)
		}
		switch {
		case s.Local == listener && s.State == "LISTEN":
			found++
		case s.Local == dialler && s.Remote == listener && s.State == "ESTABLISHED":
			connected++
		default:
			continue
		}
		if s.UID != os.Getuid() || !slices.Contains(open, s.Inode) {
			t.Errorf("%+v is not among those of this process, %d", s, open)
		}
	}
	if found != 1 || connected != 1 {
		t.Errorf("%d listeners and %d connections are found", found, connected)
	}

	for s, err := range Sockets(os.Getpid(), "none") {
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a table that is not there has %+v (%v)", s, err)
		}
	}
	if open, err := OpenSockets(1 << 30); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a process that is not there has %d (%v)", open, err)
	}
}

func TestParseSocket(t *testing.T) {
	s, ok := parseSocket("   0: 00000000000000000000000001000000:1F90 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 12345 1 0000000000000000 100 0 0 10 0")
	if want := (Socket{netip.MustParseAddrPort("[::1]:8080"), netip.MustParseAddrPort("[::]:0"), "LISTEN", 1000, 12345}); !ok || s != want {
		t.Errorf("got %+v, want %+v", s, want)
	}
	if _, ok := parseSocket("  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode"); ok {
		t.Error("the heading is a socket")
	}
}

// FuzzSocket reads lines of /proc/net/tcp and its like.
func FuzzSocket(f *testing.F) {
	f.Add("   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 12345 1 0000000000000000 100 0 0 10 0")
	f.Add("   1: 00000000000000000000000001000000:0016 00000000000000000000000000000000:0000 01 0:0 0:0 0 0 0 7")
	f.Add("  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode")
	f.Add("0: :: : 0A 0 0 0 -1 0 x")
	f.Fuzz(func(t *testing.T, line string) {
		if s, ok := parseSocket(line); ok && (!s.Local.IsValid() || !s.Remote.IsValid() || s.State == "") {
			t.Errorf("parseSocket(%q) = %+v", line, s)
		}
	})
}
