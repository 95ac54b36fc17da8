package shrink

import (
	"math"
	"time"

	"github.com/distkit/dist/internal/search/faultplan"
)

// This file shortens a storm. Its failure needs a few steps in a row, and hits a narrow window, so the whole plan fails too rarely
// and runs too long for a reducer. Excerpts are cheap, and one that fails has got rid of most steps at once.

// excerptsPerStep is how many excerpts in a row may pass, for each step of their plan, before the search for one ends.
const excerptsPerStep = 8

// excerpt tries random excerpts of the starting point, and makes each that fails the new one.
func (k *shrinker) excerpt(try trier, until time.Time) {
	passes := 0
	try(round{until: until, next: func() *candidate {
		steps := k.start.plan.Steps
		if len(steps) <= readableSteps || passes >= excerptsPerStep*len(steps) {
			return nil
		}
		return k.withSteps(k.start, k.drawExcerpt(steps))
	}, done: func(c *candidate, failed bool) {
		passes++
		if failed && len(c.plan.Steps) < len(k.start.plan.Steps) {
			k.start, passes = c, 0
		}
	}})
}

// drawExcerpt returns an excerpt with fewer steps. Each order of magnitude is about equally likely as its length.
func (k *shrinker) drawExcerpt(steps []faultplan.Step) []faultplan.Step {
	const shortest = 3
	longest := len(steps) - 2 // a slow network may be added
	length := int(shortest * math.Pow(float64(longest+1)/shortest, k.rand.Float64()))
	from := k.rand.IntN(len(steps) - length + 1)
	excerpt := faultplan.Excerpt(steps, from, from+length)
	if from <= 1 {
		return excerpt
	}
	// Without the steps before it, another node may be the leader.
	cluster := k.failure.Space.Cluster
	places := k.rand.IntN(max(len(cluster.Nodes), 1))
	for i, s := range excerpt {
		excerpt[i] = cluster.Rotate(s, places)
	}
	return excerpt
}
