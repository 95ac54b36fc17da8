// Package workflow is a correct project, on which TestWorkflow runs the manual's workflow.
package workflow

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func idle(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// TestLease has two gaps on real processes, which have no time for its lease or for its saved plan.
//
//dist:nodes=1 simulate
func TestLease(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), idle)
		t.Faults(c, explore.Only("pause"), explore.Lease(time.Hour))
	})
}

// TestSleep would outlast the step with -race.
//
//dist:nodes=1 simulate=only
func TestSleep(t *testing.T) {
	dist.Require(t)
	time.Sleep(time.Hour)
}
