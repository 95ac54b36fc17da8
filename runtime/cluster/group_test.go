//go:build unix

package cluster_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/runtime/cluster"
)

// TestUnknownGroup: a template that names a group which the cluster does not have is told
// before any node starts, also where its program would start last.
func TestUnknownGroup(t *testing.T) {
	bothWays(t, func(t *testing.T, o cluster.Owner, k *cluster.Keeper) {
		started := filepath.Join(t.TempDir(), "started")
		a := testAsk(t, 1)
		a.Groups = append(a.Groups, testGroup(2))
		broker, worker := &a.Groups[0], &a.Groups[1]
		broker.Name, worker.Name, worker.Program.Name = "broker", "worker", "worker"
		broker.Program.Init = [][]string{{"touch", started}}
		worker.Program.After = []string{"broker"}
		worker.Program.Env["BROKER"] = `{{if .Index}}{{join ((.Group "brokre").Addrs "main") ","}}{{end}}`

		_, err := o.Lease(t.Context(), a)
		want := `program.worker.env.BROKER, for worker-2, names the group "brokre", which the test does not have; did you mean "broker"? its groups are broker, worker`
		if err == nil || !strings.Contains(diagnosed(err), want) {
			t.Errorf("Lease() = %v, want %s", err, want)
		}
		if _, err := os.Stat(started); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the broker was started: %v", err)
		}
		if infos := allClusters(k); len(infos) > 0 {
			t.Errorf("clusters: %+v", infos)
		}
		worker.Program.Env["BROKER"] = `{{join ((.Group "broker").Addrs "main") ","}}`
		mustLease(t, o, a)
		if _, err := os.Stat(started); err != nil {
			t.Error(err)
		}
	})
}
