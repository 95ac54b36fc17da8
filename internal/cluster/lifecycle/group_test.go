//go:build unix

package lifecycle_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestGroups: a cluster of several programs is one cluster, whose groups start in order, know each other's addresses, and are
// reset together.
func TestGroups(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		order := filepath.Join(t.TempDir(), "order")
		ask := func() lease.Request {
			a := clustertest.Request(t, 1)
			first, second := a.Groups[0], clustertest.Group(2)
			first.Name, first.Program.Name = "first", "one"
			second.Name, second.Program.Name, second.Program.After = "second", "two", []string{"first", "absent"}
			for _, g := range []*lease.Group{&first, &second} {
				g.Program.Init = [][]string{{"sh", "-c", `printf "%s " "$1" >>"$0"`, order, "{{.Name}}"}}
			}
			second.Program.Env["FIRST"] = `{{join ((.Group "first").Addrs "main") ","}}`
			second.Program.Files = map[string]string{"peers": "peers"}
			second.Program.Texts = map[string]string{"peers": `{{len (.Group "second").Nodes}}`}
			a.Groups = []lease.Group{second, first} // whatever the order of the directives
			return a
		}
		began := func(want ...string) {
			t.Helper()
			b, _ := os.ReadFile(order)
			got := strings.Fields(string(b))
			if len(got) == 3 {
				slices.Sort(got[1:])
			}
			if !slices.Equal(got, want) {
				t.Errorf("nodes were prepared in the order %q, want %q", got, want)
			}
			os.Remove(order)
		}
		l := clustertest.Acquire(t, o, ask())
		began("first-1", "second-1", "second-2")
		i := l.Info
		if i.Program != "two+one" || len(i.Nodes) != 3 || i.Nodes[2].Name != "first-1" || i.Nodes[2].Group != "first" || i.Nodes[1].Index != 1 {
			t.Errorf("Info = %+v", i)
		}
		if s := clustertest.Act(t, l, 2, fault.Kill); s.Up || clustertest.MustTalk(t, i.Nodes[0], "get") != "" {
			t.Errorf("a node of one group is killed, and now %+v", s)
		}
		clustertest.MustTalk(t, i.Nodes[1], "put old")
		clustertest.Release(t, l)
		l = clustertest.Acquire(t, o, ask())
		began("first-1", "second-1", "second-2")
		if again := l.Info; again.ID != i.ID || !again.Reused || clustertest.MustTalk(t, again.Nodes[1], "get") != "" {
			t.Errorf("the next lease: %+v", again)
		}
		clustertest.Release(t, l)
		other := ask()
		other.Cluster, other.Groups[1].Nodes = i.ID, 2
		if _, err := o.Acquire(t.Context(), other); clustertest.Code(err) != diagnostics.ClusterUnfit || !strings.Contains(err.Error(), "group first is too small: 1 nodes, 2 asked for") {
			t.Errorf("with another size of a group: %v", err)
		}
		circle := ask()
		circle.Groups[1].Program.After = []string{"second"}
		if _, err := o.Acquire(t.Context(), circle); clustertest.Code(err) != diagnostics.ConfigInvalid || !strings.Contains(clustertest.Diagnosed(err), "second after first after second") {
			t.Errorf("groups that wait for each other: %v", err)
		}
	})
}

// TestUnknownGroup: a template that names an unknown group is reported before any node starts, even if its program would start
// last.
func TestUnknownGroup(t *testing.T) {
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, p *pool.Pool) {
		started := filepath.Join(t.TempDir(), "started")
		a := clustertest.Request(t, 1)
		a.Groups = append(a.Groups, clustertest.Group(2))
		broker, worker := &a.Groups[0], &a.Groups[1]
		broker.Name, worker.Name, worker.Program.Name = "broker", "worker", "worker"
		broker.Program.Init = [][]string{{"touch", started}}
		worker.Program.After = []string{"broker"}
		worker.Program.Env["BROKER"] = `{{if .Index}}{{join ((.Group "brokre").Addrs "main") ","}}{{end}}`

		_, err := o.Acquire(t.Context(), a)
		want := `program.worker.env.BROKER, for worker-2, names the group "brokre", which the test does not have; did you mean "broker"? its groups are broker, worker`
		if err == nil || !strings.Contains(clustertest.Diagnosed(err), want) {
			t.Errorf("Acquire() = %v, want %s", err, want)
		}
		if _, err := os.Stat(started); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the broker was started: %v", err)
		}
		if infos := clustertest.AllClusters(p); len(infos) > 0 {
			t.Errorf("clusters: %+v", infos)
		}
		worker.Program.Env["BROKER"] = `{{join ((.Group "broker").Addrs "main") ","}}`
		clustertest.Acquire(t, o, a)
		if _, err := os.Stat(started); err != nil {
			t.Error(err)
		}
	})
}
