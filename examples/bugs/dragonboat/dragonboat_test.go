package dragonboat

import (
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// TestExplore checks that reads and writes are linearizable, and that replicas converge. With "clock-step"
// it also finds the bug of TestClockStepsBack.
//
//dist:nodes=3 program=dragonboat
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Args(
			explore.Choose(t, "-snapshot-every=20", "-snapshot-every=200", "-snapshot-every=0"),
			explore.Choose(t, "-keep=5", "-keep=100"),
			explore.Choose(t, "-check-quorum=true", "-check-quorum=false")))
		w := workload.Register(t, c, dial)
		t.Faults(c, explore.Role("leader", leader(c)), explore.Also("disk-fail"),
			explore.Action("snapshot", post("/snapshot")), explore.Action("transfer", post("/transfer")))
		w.Check()
	})
}
