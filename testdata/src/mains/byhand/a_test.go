package byhand

import (
	"os"
	"testing"

	"github.com/distkit/dist"
)

func TestIt(t *testing.T) { dist.Require(t) }

// No fix: it would have to choose a status for the return.
func TestMain(m *testing.M) { // want `TestMain does not call dist.Main` TestMain:"undiverted"
	if os.Getenv("DB") == "" {
		return
	}
	os.Exit(m.Run())
}
