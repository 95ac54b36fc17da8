package suite

import (
	"context"
	"slices"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/vary"
)

// This file adds rare variations to some trials.

// rareKinds returns those for a seed, which is the nth of its search, from 0. Every other trial goes without, since only such a
// trial can show that a failure is not constant: see evidence.add.
func (o *Options) rareKinds(n int, seed uint64) []vary.Kind {
	switch {
	case n == 0 && o.Seed != 0:
		return o.With
	case n%2 == 0, o.isReplay():
		return nil
	case o.With == nil && o.For > 0 && n >= seeds.PlainTrials:
		return vary.DrawRare(seed)
	}
	return o.With
}

// usedRare returns those of the rare kinds of an attempt that its trial has had an occasion for. It runs alike without the others.
func (a attempt) usedRare() []vary.Kind {
	if a.recipe.shrunk != nil { // they serve the replay without -shrunk
		return a.recipe.with
	}
	odds := a.recipe.trial().Plan.Vary
	return slices.DeleteFunc(slices.Clone(a.recipe.with), func(kind vary.Kind) bool {
		return odds[kind] == 0 || slices.Contains(a.run.Facts.Unused, kind)
	})
}

// shortestStall halves the stall of a shrunk trial for as long as its failure stays. The length tells the user how likely that is.
func (s *search) shortestStall(ctx context.Context, o occurrence, least shrunk) (shrunk, error) {
	e := &experiment{search: s, ctx: ctx, failure: o}
	for t := least.PlainTrial; t.Singles == nil && !o.isCostlyHang(); {
		if t.StallLimit = vary.StallIn(least.yielded) / 2; t.StallLimit < vary.ShortestStall {
			break
		}
		run, _, fails := e.run(t)
		if !fails || e.err != nil {
			break
		}
		least.PlainTrial, least.yielded = t, run.Facts.Yielded
	}
	return least, e.err
}
