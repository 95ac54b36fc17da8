package vary

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file has the rare kinds. No seed draws them, so that each seed keeps its trial: they are added to what it draws.

// The lengths of a pause. One that is longer than LongestPause is a stall.
const (
	LongestPause                = 4 * time.Millisecond
	ShortestStall, LongestStall = 2 * LongestPause, 128 * LongestPause
)

// Unless a trial of test functions has LongStall, its pauses and stalls fill at most MostDelay of any SafeWait. So a test that waits
// for that long is safe.
const MostDelay, SafeWait = 40 * time.Millisecond, 50 * time.Millisecond

// AimedStall is the length of a stall that is the only delay of its trial.
const AimedStall = MostDelay - 2*time.Millisecond

// TimerSlack is how late Linux may end a sleep, by default.
const TimerSlack = 50 * time.Microsecond

// StallTime returns the sum of the stalls that a trial may have.
func (o Odds) StallTime() time.Duration {
	switch {
	case o[LongStall] > 0:
		return LongestStall
	case o[Stall] > 0:
		return 4 * ShortestStall // the longest that leaves room for pauses within MostDelay
	}
	return 0
}

// IsStall reports whether the row's kind has goroutines stall.
func (r Row) IsStall() bool { return r.Kind == Stall || r.Kind == LongStall || r.Kind == Freeze }

// IsRare reports whether a trial has the row's kind only if that is added to what its seed draws.
func (r Row) IsRare() bool { return r.rareOdds > 0 }

// Rare returns the rare kinds.
func Rare() (kinds []Kind) {
	for _, row := range Table {
		if row.IsRare() {
			kinds = append(kinds, row.Kind)
		}
	}
	return kinds
}

// DrawRare returns some rare kinds to add to the trial of a seed. Most stalls come in trials of their own, in which they are aimed.
func DrawRare(seed uint64) (kinds []Kind) {
	r := rand.New(rand.NewPCG(seed, salt+2))
	kinds = slices.DeleteFunc(DrawFirstRare(seed), func(kind Kind) bool { return kind == Stall })
	if stall := []Kind{Stall, Freeze, ""}[r.IntN(3)]; stall != "" {
		kinds = slices.Insert(kinds, 0, stall)
	}
	if r.IntN(3) == 0 {
		kinds = append(kinds, Oversleep)
	}
	return kinds
}

// DrawFirstRare is DrawRare for the seeds of the first edition, which replay commands still have: see package sim.
func DrawFirstRare(seed uint64) (kinds []Kind) {
	r := rand.New(rand.NewPCG(seed, salt+1))
	if r.IntN(4) > 0 { // most often, since a stall has the most places to try
		kinds = append(kinds, Stall)
	}
	if r.IntN(3) == 0 { // both, so that shrinking shows whether any second will do
		kinds = append(kinds, NewSecond, NewDay)
	}
	if r.IntN(2) == 0 {
		kinds = append(kinds, ReusedPort)
	}
	return kinds
}

// WithRare returns a copy in which some rare kinds vary too.
func (o Odds) WithRare(kinds []Kind) Odds {
	for _, row := range Table {
		if slices.Contains(kinds, row.Kind) && row.IsRare() {
			o = o.With(row.Kind, row.rareOdds)
		}
	}
	return o
}

// Without returns a copy without some kinds, and without those that are extreme cases of them.
func (o Odds) Without(kinds []Kind) Odds {
	for _, row := range Table {
		if slices.Contains(kinds, row.Kind) || slices.ContainsFunc(row.caseOf, func(k Kind) bool { return slices.Contains(kinds, k) }) {
			o = o.With(row.Kind, 0)
		}
	}
	return o
}

// ForYields returns a copy that has Yield and Stall only if a trial with exactly some yields has those.
func (o Odds) ForYields(yields []Single) Odds {
	o = o.With(Yield, 0).With(Stall, 0).With(LongStall, 0).With(Freeze, 0)
	for _, y := range yields {
		if y.Pause > LongestPause {
			o = o.With(Stall, 1)
		} else {
			o = o.With(Yield, 1)
		}
	}
	return o
}
