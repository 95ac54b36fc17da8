package suite

import (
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

// A rarity tells whether a failure needs a rare variation, and so is a flake even in a test that a limit fails at another line.
type rarity struct {
	occurrences int
	common      []vary.Kind // to all of their trials
}

// add takes the rare kinds that have had an effect in a trial with the failure.
func (r *rarity) add(used []vary.Kind) {
	if r.occurrences++; r.occurrences == 1 {
		r.common = slices.Clone(used)
	}
	// A stall may only change at which line the limit shows.
	r.common = slices.DeleteFunc(r.common, func(kind vary.Kind) bool { return kind == vary.Stall || !slices.Contains(used, kind) })
}

// isNeeded reports whether chance is an unlikely reason. At most every other trial has a rare kind, and under -for every fourth.
func (r rarity) isNeeded() bool { return r.occurrences >= 4 && len(r.common) > 0 }
