//go:build unix

package lifecycle_test

import (
	"os"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/session"
)

func TestMain(m *testing.M) {
	if os.Getenv(clustertest.EnvRole) == "" && process.Inherited() != nil { // a node of the test binary
		os.Exit(session.Main(m))
	}
	clustertest.Main(m)
}
