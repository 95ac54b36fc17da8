//go:build unix

package remote_test

import (
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }
