//go:build unix

package lifecycle_test

import (
	"os"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/engine/process"
	distruntime "github.com/distkit/dist/runtime"
)

func TestMain(m *testing.M) {
	if os.Getenv(clustertest.EnvRole) == "" && process.Inherited() != nil { // a node of the test binary
		os.Exit(distruntime.Main(m))
	}
	clustertest.Main(m)
}
