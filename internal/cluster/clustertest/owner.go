//go:build unix

package clustertest

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
)

// WaitTimeout is a generous timeout for steps that take milliseconds on an idle machine.
const WaitTimeout = 60 * time.Second

// Group returns a group of nodes that run [Program].
func Group(nodes int) lease.Group {
	return lease.Group{Program: Program(), Nodes: nodes, Ports: []string{"main"}, Start: WaitTimeout, Ready: WaitTimeout, Grace: WaitTimeout}
}

// Request returns a request for one [Group].
func Request(t *testing.T, nodes int) lease.Request {
	return lease.Request{
		Who: t.Name(), Groups: []lease.Group{Group(nodes)}, Dir: "/", Env: os.Environ(), Network: config.Default().Network,
	}
}

// NewPool returns a pool of local processes that is closed at the end of the test.
func NewPool(t *testing.T) *pool.Pool {
	e := process.New()
	p := pool.New(e)
	t.Cleanup(func() {
		p.Close(context.Background())
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// Serve serves a new pool until the test ends.
func Serve(t *testing.T, o remote.Options) (*remote.Server, *pool.Pool) {
	t.Helper()
	e := process.New()
	p := pool.New(e)
	s, err := remote.Listen(p, o)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		s.Serve(t.Context())
		close(done)
	}()
	t.Cleanup(func() { // after the end of the test's context
		select {
		case <-done:
		case <-time.After(60 * time.Second):
			t.Error("the server does not end")
		}
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, p
}

// Dial connects to the owner that a registry file describes, until the test ends.
func Dial(t *testing.T, file string) *remote.Client {
	t.Helper()
	r, err := remote.Registry.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	c, err := remote.Dial(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// BothWays runs a test twice, in parallel with other tests: directly against a pool, and against a pool behind a socket.
func BothWays(t *testing.T, test func(t *testing.T, o lease.Owner, p *pool.Pool)) {
	t.Parallel()
	t.Run("here", func(t *testing.T) {
		t.Parallel()
		p := NewPool(t)
		test(t, p, p)
	})
	t.Run("socket", func(t *testing.T) {
		t.Parallel()
		s, p := Serve(t, remote.Options{Kind: "dist test"})
		test(t, Dial(t, s.File()), p)
	})
}

// Clusters describes the clusters that have nodes, by ID.
func Clusters(p *pool.Pool) (infos []lease.Info) {
	for _, o := range p.Offers() {
		infos = append(infos, o.Info)
	}
	return infos
}

// AllClusters is like [Clusters], but includes clusters that have no nodes.
func AllClusters(p *pool.Pool) (infos []lease.Info) {
	p.Down(context.Background(), func(i lease.Info) bool {
		infos = append(infos, i)
		return false
	}, false)
	return infos
}

// Acquire returns a lease that ends with the test at the latest.
func Acquire(t *testing.T, o lease.Owner, a lease.Request) *lease.Lease {
	t.Helper()
	l, err := o.Acquire(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Release(context.Background(), true, nil) })
	return l
}

// Release ends a lease, and keeps its cluster.
func Release(t *testing.T, l *lease.Lease) lease.Report {
	t.Helper()
	r, err := l.Release(t.Context(), true, nil)
	if err != nil {
		t.Error(err)
	}
	return r
}

// Act is like l.Act, but an error fails the test.
func Act(t *testing.T, l *lease.Lease, node int, a lease.Kind) lease.State {
	t.Helper()
	s, err := Try(t.Context(), l, node, a)
	if err != nil {
		t.Errorf("%s: %v", a, err)
	}
	return s
}

// Eventually polls lacks until it returns "". Any other result describes what is still missing, and fails the test after
// [WaitTimeout].
func Eventually(t *testing.T, lacks func() string) {
	t.Helper()
	until := time.Now().Add(WaitTimeout)
	for {
		s := lacks()
		if s == "" {
			return
		}
		if time.Now().After(until) {
			t.Fatal(s)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// WaitingFor is the condition, for [Eventually], that n requests are queued.
func WaitingFor(p *pool.Pool, n int) func() string {
	return func() string {
		var waiting []string
		for _, c := range Clusters(p) {
			waiting = append(waiting, c.Waiting...)
		}
		if len(waiting) == n {
			return ""
		}
		return fmt.Sprintf("%q wait, want %d", waiting, n)
	}
}

// Op returns the operation of a kind, which may also be that of a fault.
func Op(node int, kind lease.Kind) lease.Op {
	if fault.Lookup(string(kind)) != nil {
		return lease.Op{Kind: lease.Inject, Node: node, Fault: fault.Op{Kind: string(kind)}}
	}
	return lease.Op{Kind: kind, Node: node}
}

// Try is like Act, but returns the error.
func Try(ctx context.Context, l *lease.Lease, node int, kind lease.Kind) (lease.State, error) {
	r, err := l.Do(ctx, Op(node, kind))
	return r.State, err
}

// RestartAs returns the operation that restarts the first node as a program.
func RestartAs(as lease.As) lease.Op {
	return lease.Op{Kind: lease.Inject, Fault: fault.Op{Kind: fault.RestartAs}, As: as}
}

// SetFailpoint returns the operation that sets a failpoint of the first node.
func SetFailpoint(name, terms string) lease.Op {
	return lease.Op{Kind: lease.Inject, Fault: fault.Op{Kind: fault.Failpoint, Args: fault.Args{Name: name, Terms: terms}}}
}
