package podnode

import (
	"io"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/mux"
)

// TestStrangers checks that an agent does nothing for a client that does not know the secret, and serves other agents only the
// requests that they may make.
func TestStrangers(t *testing.T) {
	there, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	m := bareMesh(membership{Cluster: "c", Pods: []string{"", ""}}, nil)
	defer m.close()
	a := &agent{secret: "right", meshes: map[string]*mesh{"c": m}, processes: make(map[uint64]*child), files: make(map[string]*copied)}
	for _, test := range []struct {
		name   string
		o      opening
		served bool
	}{
		{"another agent", opening{Kind: kindDial, Cluster: "c", Secret: "right", Addr: there.Addr().String()}, true},
		{"wrong secret", opening{Kind: kindDial, Cluster: "c", Secret: "wrong", Addr: there.Addr().String()}, false},
		{"no secret", opening{Kind: kindDial, Cluster: "c", Addr: there.Addr().String()}, false},
		{"another cluster", opening{Kind: kindDial, Cluster: "d", Secret: "right", Addr: there.Addr().String()}, false},
		{"control", opening{Kind: kindControl, Secret: "right"}, false},
		{"a node's channel", opening{Kind: kindNode, Secret: "right", Node: 1}, false},
		{"a program", opening{Kind: kindFile, Secret: "right", File: &file{Hash: "x", Size: 1}}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			us, them := net.Pipe()
			defer us.Close()
			go a.accept(them, false)
			us.SetDeadline(time.Now().Add(20 * time.Second))
			if err := wire.Greet(us, test.o); err != nil {
				t.Fatal(err)
			}
			n, err := io.ReadFull(us, make([]byte, 1))
			if served := n == 1; served != test.served || !served && err != io.EOF {
				t.Errorf("served: %t, %v; want %t", served, err, test.served)
			}
		})
	}
	if len(a.processes)+len(a.files) > 0 {
		t.Errorf("strangers have left %d processes and %d files", len(a.processes), len(a.files))
	}
}

// TestHostPort checks that the nodes of two clusters reach the same port of the test's machine from one pod, and that the
// second cluster's nodes still do after the first cluster has ended.
func TestHostPort(t *testing.T) {
	free, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	us, them := net.Pipe()
	asked := make(chan opening, 1)
	test := mux.New(us, 1, func(c net.Conn) {
		var o opening
		if wire.Greeted(c, &o) == nil {
			c.Write([]byte{1}) // there is a connection
			asked <- o
		}
	})
	a := &agent{mux: mux.New(them, 2, nil), processes: make(map[uint64]*child), meshes: make(map[string]*mesh), offers: make(map[int]bool)}
	go test.Serve()
	go a.mux.Serve()
	defer a.mux.Close()
	for _, cluster := range []string{"first", "second"} {
		if _, err := a.join(t.Context(), membership{Cluster: cluster, Pod: 1, Pods: []string{"", "x"}, HostPorts: []int{free.Addr().(*net.TCPAddr).Port}}); err != nil {
			t.Fatal(err)
		}
	}
	defer a.leave(t.Context(), "second")
	a.leave(t.Context(), "first")
	c, err := net.Dial("tcp4", free.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if o := <-asked; o.Cluster != "second" || o.Addr != free.Addr().String() {
		t.Errorf("asked for %s by cluster %s", o.Addr, o.Cluster)
	}
}

// TestIdleFlow checks that the socket that sends on behalf of a remote client is closed when the client is idle.
func TestIdleFlow(t *testing.T) {
	node, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	m := bareMesh(membership{}, nil)
	defer m.close()
	m.idle = time.Millisecond
	m.deliver(1, netip.MustParseAddrPort("127.9.9.9:9"), node.LocalAddr().(*net.UDPAddr).AddrPort(), []byte("x"))
	for begin := time.Now(); ; time.Sleep(100 * time.Microsecond) {
		m.mu.Lock()
		open := len(m.flows)
		m.mu.Unlock()
		if open == 0 {
			return
		}
		if time.Since(begin) > 20*time.Second {
			t.Fatal("it is open still")
		}
	}
}

// TestPlaces checks that a node uses the directories of its pod, except for the directories that it was given.
func TestPlaces(t *testing.T) {
	t.Setenv("HOME", "/pod")
	t.Setenv("TMPDIR", "/pod/tmp")
	got := (&exec.Cmd{Env: environment([]string{"LANG=C", "HOME=/node"})}).Environ()
	for _, want := range []string{"LANG=C", "HOME=/node", "TMPDIR=/pod/tmp"} {
		if !slices.Contains(got, want) {
			t.Errorf("%s is not in %q", want, got)
		}
	}
}
