package faultplan

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/fault"
)

// wantedSteps is how many steps a trial has of each kind that has yet to hit.
const wantedSteps = 3

// DrawWanted is like [Draw], for a trial that is to hit some kinds of fault. It ignores those that the space lacks.
func DrawWanted(seed uint64, space Space, kinds []string) []Step {
	if !space.hasAny(kinds...) {
		return Draw(seed, space)
	}
	space.Kinds = maps.Clone(space.Kinds)
	maps.DeleteFunc(space.Kinds, func(kind string, _ []string) bool { return !slices.Contains(kinds, kind) && kind != fault.DiskReorder })
	space.Actions = nil
	harmless, _ := space.faults()
	if harmless == nil { // the others have themes of their own
		return Draw(seed, space)
	}
	d := &drawer{Space: space, Rand: rand.New(rand.NewPCG(seed, 1))}
	for _, kind := range slices.Repeat(harmless, wantedSteps) {
		d.harmless = []string{kind}
		d.episode(func(d *drawer) { d.add(d.anyStep()) })
	}
	return d.steps
}
