package nsq

import (
	"cmp"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// TestExplore checks that each message that nsqd has acknowledged is delivered until a consumer finishes it.
//
//dist:nodes=1 program=nsqd
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		w := workload.Queue(t, c, workload.AtLeastOnce, dial, workload.Liveness(15*time.Second)) // nsqd may take 6 s to redeliver
		t.Faults(c, explore.Only(cmp.Or(os.Getenv("NSQ_FAULTS"), "kill")))
		w.Check()
	})
}
