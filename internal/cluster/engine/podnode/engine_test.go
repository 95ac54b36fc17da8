//go:build unix

package podnode

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// simulated returns an engine with one pod, which starts nothing, and the location for nodes in that pod.
func simulated(t *testing.T) (*Engine, *engine.Away) {
	t.Helper()
	dir := t.TempDir()
	e := New(&simulation{acted: make(chan struct{}, 1)}, func() (string, error) { return dir, nil })
	t.Cleanup(func() { e.Close() })
	if _, err := e.choose(t.Context(), 1, 1); err != nil {
		t.Fatal(err)
	}
	return e, &engine.Away{Pod: 1, Cluster: "c"}
}

// tell makes the pod report a node's exit.
func tell(t *testing.T, e *Engine, end ended) {
	t.Helper()
	body, err := wire.Marshal(end)
	if err == nil {
		_, err = e.pods[0].handle(t.Context(), methodEnded, body)
	}
	if err != nil {
		t.Error(err)
	}
}

// TestExitTold checks that a node's exit status is available by the time the exit is reported.
func TestExitTold(t *testing.T) {
	e, at := simulated(t)
	var told diagnostics.Exit
	n, err := e.Start(t.Context(), engine.Spec{Away: at, Ended: func(n engine.Node) { told = n.Exit() }})
	if err != nil {
		t.Fatal(err)
	}
	tell(t, e, ended{n.(*node).id, diagnostics.Exit{Code: 3}})
	if told.Code != 3 || n.Exit().Code != 3 {
		t.Errorf("it has ended with %v, and %v was told; want exit status 3", n.Exit(), told)
	}
}

// TestNotStarted checks that nothing, such as an open log, is leaked for a program that could not be copied.
func TestNotStarted(t *testing.T) {
	e, at := simulated(t)
	if _, err := e.Run(t.Context(), engine.Command{Away: at, Path: filepath.Join(t.TempDir(), "missing")}); err == nil {
		t.Error("a program that is not there has been started")
	}
	p := e.pods[0]
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.processes) > 0 {
		t.Errorf("%d processes are expected to run", len(p.processes))
	}
}

// TestEndNotTold kills a node that has exited in its pod, before this side knows of the exit.
func TestEndNotTold(t *testing.T) {
	e, at := simulated(t)
	n, err := e.Start(t.Context(), engine.Spec{Away: at})
	if err != nil {
		t.Fatal(err)
	}
	killed := make(chan error)
	go func() { killed <- n.Kill() }()
	<-e.provider.(*simulation).acted
	tell(t, e, ended{n.(*node).id, diagnostics.Exit{}})
	if err := <-killed; err != nil {
		t.Error(err)
	}
}

// A late context ends right after it has been checked.
type late struct {
	context.Context
	looks atomic.Int32
}

func (l *late) Err() error {
	if l.looks.Add(1) > 1 {
		return context.Canceled
	}
	return nil
}

// TestGivenUp checks that a program is stopped if its caller has given up during the start.
func TestGivenUp(t *testing.T) {
	a := &agent{engine: process.New(), processes: make(map[uint64]*child)}
	defer a.engine.Close()
	_, err := a.run(&late{Context: t.Context()}, runRequest{Process: 1, Path: "sleep", Args: []string{"1000"}, Env: os.Environ(), Dir: t.TempDir()})
	if !errors.Is(err, context.Canceled) || len(a.processes) > 0 {
		t.Errorf("%v, and %d programs run; want none", err, len(a.processes))
	}
}

// TestBusy checks that the test side learns that a file was busy. The error is transient, so the start is retried.
func TestBusy(t *testing.T) {
	us, them := net.Pipe()
	there := wire.New(them, func(ctx context.Context, _ string, body []byte) ([]byte, error) {
		return handle(ctx, body, func(context.Context, nothing) (nothing, error) {
			return nothing{}, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Path: "/x", Err: syscall.ETXTBSY}}
		})
	})
	go there.Serve()
	defer there.Close()
	here := wire.New(us, nil)
	go here.Serve()
	defer here.Close()
	if _, err := call[nothing](t.Context(), here, methodRun, nothing{}); !errors.Is(err, syscall.ETXTBSY) {
		t.Error(err)
	}
}

// A pending provider creates no pod until it is closed.
type pending struct{ closed chan struct{} }

func (p *pending) Pod(context.Context, string) (Pod, error) {
	<-p.closed
	return Pod{}, errors.New("closed")
}

func (p *pending) Close() error {
	close(p.closed)
	return nil
}

// TestCloseEarly closes an engine whose pods are still being created, which may take minutes.
func TestCloseEarly(t *testing.T) {
	e := New(&pending{closed: make(chan struct{})}, func() (string, error) { return "", nil })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := e.choose(ctx, 1, 1); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- e.Close() }()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(20 * time.Second):
		t.Error("it waits for the pods")
	}
}

// TestChoose checks that clusters share pods only if no more pods are allowed.
func TestChoose(t *testing.T) {
	dir := t.TempDir()
	e := New(&simulation{}, func() (string, error) { return dir, nil })
	defer e.Close()
	const most = 7
	used := make(map[*pod]int)
	var first []*pod
	for i, want := range []map[int]int{{1: 3}, {1: 6}, {1: 5, 2: 2}} { // pods by how many clusters they have
		pods, err := e.choose(t.Context(), 3, most)
		if err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			first = pods
		}
		for _, p := range pods {
			used[p]++
		}
		got := make(map[int]int)
		for _, n := range used {
			got[n]++
		}
		if !maps.Equal(got, want) {
			t.Errorf("cluster %d: pods by number of clusters are %v, want %v", i+1, got, want)
		}
	}
	e.leave(first)
	if pods, err := e.choose(t.Context(), 1, most); err != nil || pods[0] != first[2] {
		t.Errorf("not the idle pod, which the last of the first cluster is: %v", err)
	}
}
