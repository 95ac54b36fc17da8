package sim

import (
	"context"
	"errors"
	"time"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
)

// This file finds out when a failure became inevitable. The idea is that of the causality analysis of Antithesis.

const (
	// Continuations is how many continuations from a moment have to fail before the failure counts as inevitable.
	Continuations = 10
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
		seed++
		j := base
		j.Fork = &job.Fork{At: at, Seed: seed}
		r, _, err := s.result(ctx, &j)
		again := judge.Trial(r, failed.Repeat.Known)
		return again.Verdict == judge.Failed && again.Resembles(as), err
	})
	return base.Epoch.Add(at), err
}

// bisect returns a time up to end from which enough continuations fail, within the resolution after one from which a continuation does
// not. At first it trusts single failures. Each time that some turn out to be chance, it asks for more.
func bisect(end time.Duration, continuationFails func(at time.Duration) (bool, error)) (time.Duration, error) {
	type candidate struct {
		at       time.Duration
		failures int
	}
	refuted := time.Duration(0)
	trusted := 1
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
		switch fails, err := continuationFails(c.at); {
		case err != nil:
			return 0, err
		case fails:
			c.failures++
		default:
			if c.failures > 0 {
				trusted = min(max(trusted, 2*c.failures+1), Continuations)
			}
			refuted, candidates = c.at, candidates[:len(candidates)-1]
		}
	}
	return 0, errors.New("the trial does not repeat")
}
