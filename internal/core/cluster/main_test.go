//go:build unix

package cluster_test

import (
	"os"
	"testing"

	"github.com/distkit/dist/internal/core/coretest"
	distruntime "github.com/distkit/dist/runtime"
	"github.com/distkit/dist/runtime/engine/process"
)

func TestMain(m *testing.M) {
	if os.Getenv(coretest.EnvRole) == "" && process.Inherited() != nil { // a node of the test binary
		os.Exit(distruntime.Main(m))
	}
	coretest.Main(m)
}
