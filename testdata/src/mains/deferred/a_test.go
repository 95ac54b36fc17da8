package deferred

import (
	"testing"

	"github.com/distkit/dist"
)

func TestIt(t *testing.T) { dist.Require(t) }

func TestMain(m *testing.M) { // want `TestMain does not call dist.Main` TestMain:"undiverted"
	defer println("done")
	m.Run()
}
