package sim

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/job"
)

// executeAtTurnover is like execute. If the trial asks for a second or a day to begin, it runs it again with such a date, and returns
// the job of that run.
func (s *Simulator) executeAtTurnover(ctx context.Context, j job.Job) (job.Job, job.Report, error) {
	first, err := s.execute(ctx, j)
	if err != nil || first.TurnoverAt == 0 {
		return j, first, err
	}
	// Rounding down keeps the date between the real one and the usual one, so whatever is valid at both stays valid.
	unit := time.Second
	if j.Vary[vary.NewDay] > 0 {
		unit = 24 * time.Hour
	}
	j.HasTurnover, j.Epoch = true, j.Epoch.Truncate(unit).Add(-first.TurnoverAt)
	if j.SetUp != nil { // which no other trial shares now
		j.SetUp, j.MayRestore = new(*j.SetUp), false
		j.SetUp.Epoch = j.Epoch
	}
	report, err := s.execute(ctx, j)
	report.CPU += first.CPU
	return j, report, err
}
