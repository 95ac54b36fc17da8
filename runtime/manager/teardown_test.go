//go:build unix

package manager_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/teardown"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// wedging is the process engine, but once it is armed the next removal of a directory never ends.
type wedging struct {
	*process.Engine
	armed atomic.Bool
}

func (e *wedging) Discard(dir string) {
	if e.armed.Swap(false) {
		select {}
	}
	e.Engine.Discard(dir)
}

func TestTeardownIsBounded(t *testing.T) {
	testenv.NeedExtended(t)
	slack := teardown.Slack
	t.Cleanup(func() { teardown.Slack = slack })

	// The quota is one node: a cluster that is given up must leave it to the next.
	setup := func(t *testing.T) (*manager.Manager, *wedging, func(script string) manager.Request) {
		teardown.Slack = time.Second
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		e := &wedging{Engine: process.New()}
		t.Cleanup(func() { e.Close() })
		return manager.New(e, os.Environ), e, func(script string) manager.Request {
			r := request(t, requirement.Requirement{Nodes: 1, Program: "p"})
			r.Config.Cluster.StopTimeout, r.Config.Resources.MaxNodesOnMachine = time.Millisecond, 1
			r.Config.Programs["p"] = &config.Program{
				Name: "p", Command: []string{"sh", "-c", script}, Ready: config.Ready{Log: "up"},
				Stop: config.Stop{Signal: "SIGTERM", Grace: time.Millisecond}, Reset: config.Reset{Mode: "restart"},
			}
			return r
		}
	}
	const runs = "echo up; exec sleep 1000"
	acquire := func(t *testing.T, m *manager.Manager, r manager.Request) *manager.Lease {
		l, err := m.Acquire(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	hung := func(t *testing.T, problems []lease.Problem) {
		t.Helper()
		if len(problems) != 1 {
			t.Fatalf("problems: %v", problems)
		}
		p := problems[0]
		if text := p.Diagnosis.Error(); !p.Fails || p.Diagnosis.Code != diagnostics.ClusterTeardown || p.Stacks == "" ||
			!strings.Contains(text, "(*wedging).Discard (teardown_test.go:") {
			t.Errorf("fails: %v, %d bytes of stacks:\n%s", p.Fails, len(p.Stacks), text)
		}
	}

	t.Run("lease", func(t *testing.T) {
		m, e, ask := setup(t)
		l := acquire(t, m, ask(runs))
		e.armed.Store(true)
		hung(t, m.Release(t.Context(), l, false, func(bool) bool { return false }).Problems)
		teardown.Slack = slack
		release(t, m, acquire(t, m, ask(runs)))
		if problems := m.Close(t.Context()); len(problems) > 0 {
			t.Errorf("the end of the run waits for it again: %v", problems)
		}
	})
	t.Run("eviction", func(t *testing.T) {
		m, e, ask := setup(t)
		release(t, m, acquire(t, m, ask(runs)))
		e.armed.Store(true)
		release(t, m, acquire(t, m, ask(runs+"0")))
		teardown.Slack = slack
		hung(t, m.Close(t.Context()))
	})
	t.Run("failed start", func(t *testing.T) {
		m, e, ask := setup(t)
		e.armed.Store(true)
		if _, err := m.Acquire(t.Context(), ask("exit 3")); !strings.Contains(fmt.Sprint(err), "exit status 3") {
			t.Errorf("Acquire: %v", err)
		}
		teardown.Slack = slack
		hung(t, m.Close(t.Context()))
	})
	t.Run("run", func(t *testing.T) {
		m, e, ask := setup(t)
		release(t, m, acquire(t, m, ask(runs)))
		e.armed.Store(true)
		hung(t, m.Close(context.Background()))
	})
}
