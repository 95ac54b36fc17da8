package manager_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

// large makes a node slow to exit once it is killed: the kernel frees its memory before it closes its files.
const large = "DIST_TEST_LARGE"

func init() {
	if process.Inherited() != nil && os.Getenv(large) != "" {
		syscall.Mmap(-1, 0, 128<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_POPULATE)
	}
}

// noted is the process engine, and records the process that it has started last.
type noted struct {
	engine.Engine
	pid atomic.Int64
}

func (e *noted) Start(ctx context.Context, s engine.Spec) (engine.Node, error) {
	n, err := e.Engine.Start(ctx, s)
	if err == nil {
		e.pid.Store(int64(n.PID()))
	}
	return n, err
}

// TestUnfitNodeIsNotReused: a test does not get an idle process that was killed and has not exited yet.
func TestUnfitNodeIsNotReused(t *testing.T) {
	e := &noted{Engine: process.New()}
	m := manager.New(e, func() []string { return append(os.Environ(), large+"=yes") })
	defer m.Close(context.Background())
	r := request(t, requirement.Requirement{Nodes: 1, Reuse: true})
	first, err := m.Acquire(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	release(t, m, first)
	pid := int(e.pid.Load())
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for { // the signal is on its way
		if memory, err := host.Read(fmt.Sprintf("/proc/%d/statm", pid)); err != nil || strings.HasPrefix(memory, "0 ") {
			break
		}
	}
	l, err := m.Acquire(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	defer release(t, m, l)
	if err := l.WaitHealthy(t.Context(), nil); err != nil {
		t.Error(err)
	}
}
