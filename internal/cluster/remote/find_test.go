//go:build unix

package remote_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/runtime/diagnostics"
)

// pinned returns the request to send to the owner that was found for r.
func pinned(r lease.Request, found remote.Found) lease.Request {
	r.Cluster = found.Cluster
	return r
}

// TestFind looks for owners as a test binary does.
func TestFind(t *testing.T) {
	home(t)
	up, upPool := clustertest.Serve(t, remote.Options{Kind: "dist up", Open: true})
	run, _ := clustertest.Serve(t, remote.Options{Kind: "dist test"})
	f := &remote.Finder{}
	defer f.Close()
	var runFile string
	find := func(a lease.Request) remote.Found {
		t.Helper()
		found, err := f.Find(t.Context(), &a, runFile, placement.Builder{})
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	if found := find(clustertest.Request(t, 2)); found.Owner != nil || len(found.Passed) > 0 {
		t.Errorf("with nothing up: %+v", found)
	}
	i, err := upPool.Up(t.Context(), clustertest.Request(t, 2))
	if err != nil {
		t.Fatal(err)
	}
	found := find(clustertest.Request(t, 2))
	if found.Owner == nil || found.Owner.Record.Kind != "dist up" || found.Cluster != i.ID {
		t.Fatalf("with what fits: %+v", found)
	}
	l := clustertest.Acquire(t, found.Owner, pinned(clustertest.Request(t, 2), found))
	if l.Info.ID != i.ID {
		t.Errorf("leased: %+v", l.Info)
	}
	small := find(clustertest.Request(t, 3))
	if small.Owner != nil || !slices.Equal(small.Passed, []string{"cluster " + i.ID + " is up and is not used: too small: 2 nodes, 3 asked for"}) {
		t.Errorf("with what is too small: %+v", small)
	}
	runFile = run.File()
	if found := find(clustertest.Request(t, 3)); found.Owner == nil || found.Owner.Record.Kind != "dist test" || found.Cluster != "" || len(found.Passed) != 1 {
		t.Errorf("with an owner of the run: %+v", found)
	} else if l := clustertest.Acquire(t, found.Owner, pinned(clustertest.Request(t, 3), found)); len(l.Info.Nodes) != 3 {
		t.Errorf("leased: %+v", l.Info)
	}
	a := clustertest.Request(t, 3)
	a.Cluster = i.ID
	if _, err := f.Find(t.Context(), &a, runFile, placement.Builder{}); clustertest.Code(err) != diagnostics.ClusterUnfit || !strings.Contains(err.Error(), "too small") {
		t.Errorf("one in particular that is too small: %v", err)
	}
	a.Cluster = "kv-77"
	if _, err := f.Find(t.Context(), &a, runFile, placement.Builder{}); clustertest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("one in particular that is not there: %v", err)
	}
	late, cancel := context.WithCancel(t.Context())
	cancel()
	if found, err := f.Find(late, new(clustertest.Request(t, 2)), runFile, placement.Builder{}); err != nil || clustertest.Code(found.Err) != diagnostics.ClusterGone || len(found.Passed) != 1 {
		t.Errorf("an owner that does not answer in time: %+v, %v", found, err)
	}
	up.Close()
	run.Close()
	if found := find(clustertest.Request(t, 2)); found.Owner != nil || len(found.Passed) != 1 || !strings.Contains(found.Passed[0], "the owner of this run's clusters cannot be asked") {
		t.Errorf("when all have ended: %+v", found)
	}
	if _, err := l.Look(0); clustertest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("Look() of a cluster whose owner has ended: %v", err)
	}
	if _, err := l.Release(t.Context(), true, nil); clustertest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("Release() of a cluster whose owner has ended: %v", err)
	}
}

// TestBuild: another build of the same program is not leased.
func TestBuild(t *testing.T) {
	home(t)
	_, p := clustertest.Serve(t, remote.Options{Kind: "dist up", Open: true})
	self, err := os.ReadFile(clustertest.Program().Command[0])
	if err != nil {
		t.Fatal(err)
	}
	a := clustertest.Request(t, 1)
	program := filepath.Join(t.TempDir(), "program")
	a.Groups[0].Program.Command = []string{program}
	if err := os.WriteFile(program, self, 0o700); err != nil {
		t.Fatal(err)
	}
	i, err := p.Up(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	f := &remote.Finder{}
	defer f.Close()
	if found, err := f.Find(t.Context(), &a, "", placement.Builder{}); err != nil || found.Cluster != i.ID {
		t.Errorf("Find() = %+v, %v", found, err)
	}
	os.Remove(program)
	if err := os.WriteFile(program, append(self, 'x'), 0o700); err != nil {
		t.Fatal(err)
	}
	if found, err := f.Find(t.Context(), &a, "", placement.Builder{}); err != nil || found.Owner != nil || len(found.Passed) != 1 || !strings.HasSuffix(found.Passed[0], "another build of the program") {
		t.Errorf("Find() = %+v, %v", found, err)
	}
}

func TestFindComparesEnvironments(t *testing.T) {
	home(t)
	_, p := clustertest.Serve(t, remote.Options{Kind: "dist up", Open: true})
	request := func(env string) lease.Request {
		r := clustertest.Request(t, 1)
		r.Env = append(r.Env, strings.Fields(env)...)
		return r
	}
	if _, err := p.Up(t.Context(), request("STORE_ENGINE=secret-old TMUX_PANE=1")); err != nil {
		t.Fatal(err)
	}
	var f remote.Finder
	defer f.Close()
	for env, differs := range map[string]string{
		"STORE_ENGINE=secret-old SHLVL=9 PATH=/go/bin GORACE=x DIST_SEED=1": "",
		"STORE_ENGINE=secret-old " + clustertest.EnvRole + "=overridden":    "",
		"STORE_ENGINE=secret-new":              "STORE_ENGINE",
		"STORE_ENGINE=secret-old STORE_DEBUG=": "STORE_DEBUG",
		"":                                     "STORE_ENGINE",
	} {
		for _, manual := range []bool{false, true} {
			r := request(env)
			r.Manual = manual
			found, err := f.Find(t.Context(), &r, "", placement.Builder{})
			if err != nil {
				t.Fatal(err)
			}
			if got, want := found.Cluster != "", manual || differs == ""; got != want {
				t.Errorf("with %q, manual %t: the cluster is used: %t, want %t", env, manual, got, want)
			}
			said := strings.Join(found.Passed, "") + found.Warning
			_, names, _ := strings.Cut(said, "differs in ")
			names, _, _ = strings.Cut(names, " (")
			if names != differs || strings.Contains(said, "secret") {
				t.Errorf("with %q, manual %t: got %q, want the name %q and no value", env, manual, said, differs)
			}
		}
	}

	r := request("STORE_ENGINE=secret-new")
	matching, err := p.Up(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	r.Manual = true
	if found, err := f.Find(t.Context(), &r, "", placement.Builder{}); err != nil || found.Cluster != matching.ID {
		t.Errorf("with a younger cluster that matches: %+v, %v", found, err)
	}
}
