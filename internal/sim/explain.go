package sim

import (
	"context"
	"path/filepath"
	"time"

	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
)

// This file shrinks a failed trial to single yields, and runs it once more to record its events.

// These are of CPU time, so that a busy machine explains a failure as well as an idle one.
const (
	// shrinkingCPU is the time after which no further trial is begun to shrink the yields of a failure.
	shrinkingCPU = 4 * time.Second
	// Each trial, also the one that records, may take spareCPU, and slowdown times as much as the failed one.
	spareCPU, slowdown = 10 * time.Second, 20
)

// A jobRunner runs a job, and reports whether it has had the failure in question, and which that is.
type jobRunner func(context.Context, job.Job) (_ job.Report, _ cause.Failure, fails bool)

// explain returns the cause of the failure of a job; nil if that has not repeated. With saves, all events go into a file among the
// artifacts.
func (s *Simulator) explain(ctx context.Context, j job.Job, saves bool, run jobRunner) *cause.Cause {
	j.Discard, j.ListsYields = true, true
	first, failure, fails := run(ctx, j)
	if !fails {
		return nil
	}
	// It may take seconds to be sure of a hang among tickers. But once that is known, a test that stays blocked for a while will do.
	if o := first.Tests; o != nil && o.Hang != nil && o.Hang.After > 2*o.Hang.Since+10*time.Minute && first.CPU > 100*time.Millisecond && j.HangsAt == 0 {
		j.HangsAt = 2*o.Hang.Since + 10*time.Minute
	}
	j.MaxCPU = min(spareCPU+slowdown*first.CPU, job.MaxCPU)
	yields, isMinimal := first.Yields, false
	var spent, delay time.Duration
	if len(yields) < vary.MaxSingles {
		limited, cancel := context.WithCancel(ctx)
		defer cancel()
		failsWith := func(some []vary.Single) bool {
			j.Singles = &some
			report, _, fails := run(ctx, j)
			if spent += report.CPU; spent > shrinkingCPU {
				cancel()
			}
			return fails
		}
		yields, isMinimal = shrink.Singles(limited, yields, failsWith)
		yields = shrink.Stalls(limited, yields, failsWith)
		if !j.IsSearch() && isMinimal {
			delay = shrink.Delay(limited, yields, failsWith)
		}
		j.Singles = &yields
	}
	recorded := j
	recorded.Records = !failure.ShowsBothSides
	last, failure, fails := run(ctx, recorded)
	if !fails || recorded.Records && last.Record == nil {
		return nil
	}
	c := &cause.Cause{Record: last.Record, Failure: failure, Yields: yields, Yielded: last.Facts.Yielded, IsMinimal: isMinimal, Delay: delay, Source: source.Lines}
	if j.ListsStreams && isMinimal && first.CPU < streamsCPU {
		c.Streams = neededStreams(ctx, j, last.Streams, run)
	}
	if j.ListsStreams && isMinimal && first.CPU < streamsCPU/10 && c.Streams == nil && needsMoment(ctx, j, run) {
		c.Moment = j.Epoch.Add(j.Delay).Format("15:04:05.000")
	}
	if saves && recorded.Records {
		const name = "events.txt"
		if dir := s.store(map[string][]byte{name: c.Dump()}, ""); dir != "" {
			c.File = filepath.Join(dir, name)
		}
	}
	return c
}

// Explain shrinks a failed trial to single yields, and records it. With saves, all its events go into a file. find returns the failure
// in question, if a result has it. Explain returns nil if that does not repeat, or ctx ends first.
func (s *Simulator) Explain(ctx context.Context, spec trial.Spec, find func(trial.Result) (trial.Failure, bool), saves bool) *cause.Cause {
	j := s.newJob(spec)
	j.ListsStreams = j.HasStreams
	return s.explain(ctx, j, saves, func(ctx context.Context, j job.Job) (job.Report, cause.Failure, bool) {
		r, report, err := s.result(ctx, &j)
		f, fails := find(r)
		isComplete := err == nil || r.Unsupported != nil // test functions may fail before they meet a limit
		return report, cause.Failure{Test: f.Test, At: f.At, ShowsBothSides: f.IsDataRace() || f.How == trial.Race}, fails && isComplete
	})
}
