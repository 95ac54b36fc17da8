//go:build unix

package distkit

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/requirement"
)

// Ten clients, as ten packages would be, share one cluster of the run; it ends
// with the run.
func TestRunOwner(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CACHE_HOME", filepath.Join(home, "cache"))
	t.Setenv(pool.EnvOwner, "another run's")
	if o, err := ownClusters([]*generator.Package{{Tests: make([]generator.Test, 1)}}); o != nil || err != nil {
		t.Fatalf("an owner for no program: %v, %v", o, err)
	} else if env := o.environ(os.Environ()); strings.Contains(strings.Join(env, "\n"), pool.EnvOwner+"=") {
		t.Error("tests without a program are told of another run's owner")
	}

	o, err := ownClusters([]*generator.Package{{Tests: []generator.Test{{Test: requirement.Test{Requirement: requirement.Requirement{Program: "cat"}}}}}})
	if err != nil {
		t.Fatal(err)
	}
	env := o.environ(os.Environ())
	if n := strings.Count(strings.Join(env, "\n"), pool.EnvOwner+"="); n != 1 || env[len(env)-1] != pool.EnvOwner+"="+o.server.File() {
		t.Errorf("%d owners in the environment, the last %q", n, env[len(env)-1])
	}
	cfg := config.Default()
	ask := lease.Request{
		Groups: []lease.Group{{
			Program: &config.Program{Name: "tail", Command: []string{"tail", "-f", "/dev/null"}, Stop: config.Stop{Signal: "SIGTERM"}, Reset: config.Reset{Mode: "none"}},
			Nodes:   2, Start: cfg.StartTimeout(), Ready: cfg.StartTimeout(), Grace: cfg.StopTimeout(),
		}},
		Dir: home, Shared: true, Network: cfg.Network,
	}
	var (
		mu  sync.Mutex
		ids = make(map[string]int)
		wg  sync.WaitGroup
	)
	for range 10 {
		wg.Go(func() {
			var f remote.Finder
			defer f.Close()
			found, err := f.Find(t.Context(), &ask, o.server.File(), placement.Builder{})
			if err != nil || found.Owner == nil {
				t.Errorf("no owner: %v, %+v", err, found)
				return
			}
			l, err := found.Owner.Acquire(t.Context(), ask)
			if err != nil {
				t.Error(err)
				return
			}
			mu.Lock()
			ids[l.Info.ID]++
			mu.Unlock()
			if _, err := l.Release(t.Context(), true, nil); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if len(ids) != 1 {
		t.Errorf("leases by cluster: %v", ids)
	}
	v, err := lookAround(t.Context())
	if err != nil || len(v.clusters) != 1 || v.clusters[0].Owner.Kind != "dist test" || v.clusters[0].Owner.Kept {
		t.Errorf("up: %+v, %v", v.clusters, err)
	}
	// It is not for dist down, unless one insists.
	if chosen, _ := v.choose(nil, true); len(chosen) > 0 {
		t.Errorf("-all chooses %v", chosen)
	}
	if chosen, wrong := v.choose([]string{"tail"}, true); len(chosen) > 0 || len(wrong) != 1 {
		t.Errorf("by program: %v, %v", chosen, wrong)
	}
	if chosen, wrong := v.choose([]string{v.clusters[0].ID}, true); len(chosen) != 1 || len(wrong) > 0 {
		t.Errorf("by id and force: %v, %v", chosen, wrong)
	}
	v.close()

	if err := o.end(); err != nil {
		t.Error(err)
	}
	if v, err := lookAround(t.Context()); err != nil || len(v.clusters) > 0 {
		t.Errorf("still up: %+v, %v", v.clusters, err)
	}
}
