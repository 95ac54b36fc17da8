//go:build unix

package manager_test

import (
	"os"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

// When the last holder finishes just before dist inspects the tests, dist sees only waiting tests. That is not a deadlock, and
// not a reason to exceed the quota.
func TestHolderFinishesDuringLook(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	e := process.New()
	defer e.Close()
	m := manager.New(e, os.Environ)
	defer m.Close(t.Context())
	program := func(name string) manager.Request {
		r := request(t, requirement.Requirement{Nodes: 1, Program: name})
		r.Config.Resources.MaxNodesOnMachine = 1
		r.Config.Programs[name] = &config.Program{ // slow to stop, so that its eviction takes a while
			Name: name, Command: []string{"sh", "-c", "trap '' TERM; echo up; exec sleep 1000"}, Ready: config.Ready{Log: "up"},
			Stop: config.Stop{Signal: "SIGTERM", Grace: 100 * time.Millisecond}, Reset: config.Reset{Mode: "none"},
		}
		return r
	}
	first, err := m.Acquire(t.Context(), program("first"))
	if err != nil {
		t.Fatal(err)
	}
	r := program("second")
	finish := sync.OnceFunc(func() { release(t, m, first) })
	r.Stalled = func() bool { finish(); return true }
	second, err := m.Acquire(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	defer release(t, m, second)
	if n := m.Stats().Overcommitted; n != 0 {
		t.Errorf("%d clusters exceeded the quota: %s", n, second.Decision.Reason)
	}
}
