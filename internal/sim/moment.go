package sim

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/job"
)

// needsMoment reports whether the failure of a job depends on the fraction of a second at which it starts, as when a test expects a
// second not to end. It has been shrunk to single yields.
func needsMoment(ctx context.Context, j job.Job, run jobRunner) bool {
	if j.Vary[vary.NewSecond]+j.Vary[vary.NewDay] > 0 { // which choose the moment, and say so
		return false
	}
	passesLater := func(by time.Duration) bool {
		later := j
		if later.Epoch = j.Epoch.Add(by); j.SetUp != nil {
			later.SetUp, later.MayRestore = new(*j.SetUp), false
			later.SetUp.Epoch = later.Epoch
		}
		report, _, fails := run(ctx, later)
		return !fails && report.Tests != nil && report.Problem == ""
	}
	// Whole seconds have to change nothing, or the time is only a source of random numbers.
	fractions := []time.Duration{252 * time.Millisecond, 500 * time.Millisecond, 752 * time.Millisecond}
	i := slices.IndexFunc(fractions, passesLater)
	return i >= 0 && !slices.ContainsFunc([]time.Duration{time.Second, 2 * time.Second, 3 * time.Second}, func(whole time.Duration) bool {
		return passesLater(whole) || !passesLater(whole+fractions[i])
	})
}
