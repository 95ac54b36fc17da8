//go:build unix

package pool_test

import (
	"testing"

	"github.com/distkit/dist/internal/core/coretest"
)

func TestMain(m *testing.M) { coretest.Main(m) }
