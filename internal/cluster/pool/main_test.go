//go:build unix

package pool_test

import (
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }
