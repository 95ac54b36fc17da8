package stores

import (
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
)

func init() { testenv.SetParallel(4) } // a store and its disk take turns, and wait for syncs

var discardArtifacts = testenv.TempArtifacts()

func TestMain(m *testing.M) { os.Exit(discardArtifacts(dist.Main(m))) }

// needDisks skips the test where disks cannot be mounted.
func needDisks(t *testing.T) {
	t.Helper()
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
}

// require is dist.Require for a test that needs disks.
func require(t *testing.T) *dist.Cluster {
	t.Helper()
	needDisks(t)
	return dist.Require(t)
}
