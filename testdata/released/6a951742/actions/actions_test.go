// Package actions has a search written for release 6a951742, with the plan that it saved. The next release added a kind of step
// with the name of its action. It finds a bug, unless FIXED is set.
package actions

import (
	"context"
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func idle(context.Context, *dist.Node) error { return nil }

//dist:nodes=1
func TestMove(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		hasShard := true
		move := func(context.Context, *dist.Node) error {
			hasShard = os.Getenv("FIXED") != ""
			return nil
		}
		t.Faults(dist.Require(t), explore.Only("move"), explore.Started(idle), explore.Action("move", move))
		if !hasShard {
			t.Error("the shard is lost")
		}
	})
}
