package setup

import (
	"os"
	"testing"

	"github.com/distkit/dist"
)

func TestIt(t *testing.T) { dist.Require(t) }

// TestMain has setup and cleanup.
func TestMain(m *testing.M) { // want `TestMain does not call dist.Main` TestMain:"undiverted"
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		os.Exit(2)
	}
	go func() { os.Exit(3) }()
	code := m.Run() // all tests
	os.RemoveAll(dir)
	os.Exit(code)
}
