package links

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/sys/sockets"
)

func TestRestartBehindCutWithoutReuseAddr(t *testing.T) {
	w := newWorld(t, 2)
	raw, _ := w.nodes[1].SyscallConn()
	raw.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 0) })
	client, server := w.pair(1)
	say(t, client, "a")
	hear(t, server, "a")
	w.set(both)
	say(t, server, "last words")
	server.Close()
	w.nodes[1].Close()
	addr := addrPort(w.nodes[1].Addr())
	if !sockets.InUse(addr, false) {
		t.Fatal("the address is free already")
	}
	w.Prepare(1)
	w.until("the address is free", func() bool { return !sockets.InUse(addr, false) })
	silent(t, client)
	w.set(nil)
	hear(t, client, "last words")
	wantEOF(t, client)
}

// dialInSession starts a node whose child has a session of its own and connects to a server.
func (w *world) dialInSession(node int, addr string) io.WriteCloser {
	if _, err := exec.LookPath("setsid"); err != nil {
		w.t.Skip(err)
	}
	cmd := exec.Command("sh", "-c", `setsid "$0"; exit`, os.Args[0])
	cmd.Env = append(os.Environ(), "LINKS_DIAL="+addr, "GORACE=atexit_sleep_ms=0")
	in, err := cmd.StdinPipe()
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.Prepare(node)(func() { err = cmd.Start() })
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.pids[node] = cmd.Process.Pid
	w.t.Cleanup(func() {
		w.Close()
		cmd.Wait()
	})
	return in
}

func TestDescendantInOwnSession(t *testing.T) {
	w := newWorld(t, 2)
	in := w.dialInSession(0, w.addrs[1])
	server := w.accept(1)
	w.set(both)
	io.WriteString(in, "x")
	silent(t, server)
	w.set(nil)
	hear(t, server, "x")
}

// A brief connection to a listen address is a bypass if a node's descendant makes it, but not if it comes from the node with
// the same index in another cluster.
func TestBypassOfOtherCluster(t *testing.T) {
	if err := nettrace.Available(); err != nil {
		t.Skip(err)
	}
	w, other := newWorld(t, 2), newWorld(t, 2)
	for _, from := range []*world{other, w} {
		w.set(both)
		from.dialInSession(0, w.nodes[1].Addr().String())
		server := w.accept(1)
		server.SetLinger(0) // leaves nothing in the kernel's tables
		server.Close()
		if err := w.Set(nil); errors.Is(err, fault.ErrIneffective) != (from == w) {
			t.Errorf("from the same cluster: %t; error: %v", from == w, err)
		}
	}
}

// The tracer has seen who connects, so a fault applies without reading any node's descriptors.
func TestTracedDialCostsNoLook(t *testing.T) {
	if err := nettrace.Available(); err != nil {
		t.Skip(err)
	}
	w := newWorld(t, 2)
	w.set(map[network.Pair]network.Condition{{From: 0, To: 1}: {Delay: time.Millisecond}})
	var looks atomic.Int32
	pids := w.Network.pids
	w.Network.pids = func() []int {
		looks.Add(1)
		return pids()
	}
	in := w.dialInSession(0, w.addrs[1])
	server := w.accept(1)
	if n := looks.Load(); n != 0 {
		t.Errorf("%d looks for a traced connection", n)
	}
	w.set(both)
	io.WriteString(in, "x")
	silent(t, server)
	w.set(nil)
	hear(t, server, "x")
}
