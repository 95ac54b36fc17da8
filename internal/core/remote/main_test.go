//go:build unix

package remote_test

import (
	"testing"

	"github.com/distkit/dist/internal/core/coretest"
)

func TestMain(m *testing.M) { coretest.Main(m) }
