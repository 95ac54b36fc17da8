package crash

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
)

// This file runs fill with each error, and again where the result may be due to chance or to a busy machine.

// An injection is an error for fill, and the result of its last run.
type injection struct {
	crashstate.Target
	reaction reaction
	left     *probe // see inject
}

const (
	// missRounds is how often the errors that fill has missed are injected again.
	missRounds = 3
	// hangFactor is how much longer fill may take in the run that confirms a hang. A store may back off after an error.
	hangFactor = 4
)

// tooManyMissed reports whether more errors were missed than background work explains, which may shift a few operations.
func tooManyMissed(missed, runs int) bool { return 4*missed > runs }

func countReactions(all []*injection) (counts [reactions]int) {
	for _, in := range all {
		counts[in.reaction]++
	}
	return counts
}

// injectAll returns an injection for each target.
func (s *sweep) injectAll(ctx context.Context, targets []crashstate.Target) (all []*injection, _ error) {
	for _, target := range targets {
		all = append(all, &injection{Target: target, reaction: missed})
	}
	c := &control{take: s.filled}
	for round := 0; round <= missRounds && tooManyMissed(countReactions(all)[missed], len(all)); round++ {
		due := slices.DeleteFunc(slices.Clone(all), func(in *injection) bool { return in.reaction != missed })
		s.locked(func() { s.runs += len(due) })
		err := inParallel(ctx, len(due), func(ctx context.Context, i int) (err error) {
			defer s.locked(func() { s.ran++ })
			due[i].reaction, due[i].left, err = s.inject(ctx, due[i].Failure, c, afterError(s.fillTook))
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, s.confirmHangs(ctx, all, c)
}

// confirmHangs repeats the runs that have hung, one at a time and with a longer timeout, until one hangs again.
func (s *sweep) confirmHangs(ctx context.Context, all []*injection, c *control) (err error) {
	timeout := hangFactor * afterError(s.fillTook)
	for _, in := range all {
		if in.reaction != hung {
			continue
		}
		starved := s.starves(timeout, func() { in.reaction, in.left, err = s.inject(ctx, in.Failure, c, timeout) })
		if err != nil {
			return err
		}
		if in.reaction != hung {
			continue
		}
		why := fmt.Sprintf("after an error (%s), fill timed out after %v", in.Way, timeout.Round(time.Second))
		if starved {
			s.requireLoad(why)
		} else {
			s.evidenceItems = append(s.evidenceItems, evidence.DiskError.Unmet("hang", evidence.Always, why))
		}
		break
	}
	return nil
}
