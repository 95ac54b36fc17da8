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
