//go:build unix

package cluster_test

import (
	"os"
	"testing"

	"github.com/distkit/dist/internal/core/coretest"
	"github.com/distkit/dist/internal/engine/process"
	distruntime "github.com/distkit/dist/runtime"
)

func TestMain(m *testing.M) {
	if os.Getenv(coretest.EnvRole) == "" && process.Inherited() != nil { // a node of the test binary
		os.Exit(distruntime.Main(m))
	}
	coretest.Main(m)
}
