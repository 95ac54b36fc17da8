package zoo

import (
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// TestExplore knows the server's API and flags, its one role, and what README.md promises. It must not know any
// bug or file of the server, because it measures what a user without that knowledge finds.
//
//dist:nodes=3 program=zoo
func TestExplore(t *testing.T) {
	// Setting either variable asks for a search or a replay, as the scripts in this directory do.
	if _, set := os.LookupEnv("ZOO_BUG"); !set && os.Getenv("DIST_EXPLORE") == "" {
		testenv.NeedExtended(t)
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Args(
			explore.Choose(t, "-snapshot-every=15", "-snapshot-every=60", "-snapshot-every=2000"),
			explore.Choose(t, "-lease-reads=false", "-lease-reads=true")))
		// Impatient clients go on sooner. Patient ones wait for the server's own timeout.
		timeout := explore.Choose(t, 300*time.Millisecond, 400*time.Millisecond, 500*time.Millisecond, 3*time.Second)
		limits := []workload.Option{workload.Timeout(timeout), workload.Liveness(10 * time.Second)}
		var w *workload.Workload
		if explore.Choose(t, "register", "append") == "register" {
			w = workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return dial(n), nil }, limits...)
		} else {
			w = workload.Append(t, c, workload.StrictSerializable, func(n *dist.Node) (workload.AppendClient, error) { return dial(n), nil }, limits...)
		}
		t.Faults(c, explore.Role("leader", leader(c)), explore.Also("disk-fail", "clock-step", "flip-bits"))
		w.Check()
	})
}
