package sim

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
)

// This file finds out when a failure became inevitable. The idea is that of the causality analysis of Antithesis.

const (
	// Continuations is how many continuations from a moment have to fail before the failure counts as inevitable.
	Continuations = 10
	// batch is how many of them run at once. It is fixed, so that every machine finds the same moment.
	batch = 2
	// resolution is about the latency of a message, whose arrival is decided when it is sent.
	resolution = time.Millisecond
)

// Inevitable returns the moment from which a trial fails in the same way with other schedules and no further steps. The trial
// has to repeat exactly. The error is that of ctx, or of a continuation that the simulation could not finish.
func (s *Simulator) Inevitable(ctx context.Context, failed trial.Result, as judge.Judgment) (time.Time, error) {
	base := s.newJob(*failed.Repeat)
	base.Discard, base.Verbose = true, false
	seed := base.Seed
	at, err := bisect(failed.Simulation.Length, func(at time.Duration) (bool, error) {
		var wg sync.WaitGroup
		var failures atomic.Int32
		errs := make([]error, batch)
		for i := range batch {
			seed++
			j := base
			j.Fork = &job.Fork{At: at, Seed: seed}
			wg.Go(func() {
				var r trial.Result
				r, _, errs[i] = s.result(ctx, &j)
				if again := judge.Trial(r, failed.Repeat.Known); again.Verdict == judge.Failed && again.Resembles(as) {
					failures.Add(1)
				}
			})
		}
		wg.Wait()
		return failures.Load() == batch, errors.Join(errs...)
	})
	return base.Epoch.Add(at), err
}

// bisect returns a time up to end at which enough batches fail, within the resolution after one at which a batch does not. It
// trusts single batches until one turns out to have failed by chance.
func bisect(end time.Duration, batchFails func(at time.Duration) (bool, error)) (time.Duration, error) {
	type candidate struct {
		at       time.Duration
		failures int
	}
	refuted := time.Duration(0)
	trusted := batch
	candidates := []candidate{{at: end}} // the earliest last
	for len(candidates) > 0 {
		c := &candidates[len(candidates)-1]
		switch gap := c.at - refuted; {
		case gap > resolution && c.failures >= trusted:
			candidates = append(candidates, candidate{at: refuted + gap/2})
			continue
		case c.failures >= Continuations:
			return c.at, nil
		}
		switch fails, err := batchFails(c.at); {
		case err != nil:
			return 0, err
		case fails:
			c.failures += batch
		default:
			if c.failures > 0 {
				trusted = Continuations
			}
			refuted, candidates = c.at, candidates[:len(candidates)-1]
		}
	}
	return 0, errors.New("the trial does not repeat")
}
