package kv

import (
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

//dist:nodes=3 ports=http
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serve)
		w := workload.Register(t, c, dial)
		t.Faults(c)
		w.Check()
	})
}
