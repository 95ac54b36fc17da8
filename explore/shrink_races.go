package explore

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault/faultplan"
)

// attemptRace makes attempts at a failure that may be a race, until one names its line or time is short.
//
// The trial that has found a race may be a poor start. It may have needed an accident, such as an election
// that no step has caused. Or the race also strikes by itself, so that the plan has no site, or an innocent
// one gets the blame. After a weak result, another trial with that failure therefore becomes the start.
func (k *shrinker) attemptRace(ctx context.Context, until time.Time) {
	k.lastStart = schedule(until)(70)
	defer func() { k.lastStart = time.Time{} }()
	for {
		k.attempt(ctx, until)
		k.measureLeader(ctx, until)
		if k.leader().namesRace() || time.Now().After(k.lastStart) || ctx.Err() != nil {
			return
		}
		if unfinished := k.stalled(); !k.findAgain(ctx) && !unfinished {
			return
		}
	}
}

// namesRace reports whether the candidate has few sites, and fails at least every other time.
func (c *candidate) namesRace() bool {
	return len(sitesOf(c.plan.Steps)) <= faultplan.FewSites && 2*c.failures >= c.runs
}

// minPatience is how many candidates in a row may pass in any case.
const minPatience = 25

// stalled reports whether a new start is more promising than more candidates from this one: since one has
// last failed, more trials have passed than the search took to find the race.
func (k *shrinker) stalled() bool {
	return k.passes >= max(minPatience, k.searched) && time.Now().Before(k.lastStart) &&
		len(sitesOf(k.shortest().plan.Steps)) > faultplan.FewSites
}

// findAgain runs new trials, and makes the first with preemptions and the same failure the start.
func (k *shrinker) findAgain(ctx context.Context) (found bool) {
	k.passes = 0
	k.each(ctx, false, func() (spec, bool) {
		return spec{plan: faultplan.Plan{Seed: newSeed(k.rand.Uint64())}, discard: true}, time.Now().Before(k.lastStart)
	}, func(_ spec, o outcome) bool {
		if found = k.recognize(o) && len(sitesOf(o.plan.Steps)) > 0; found {
			k.startFrom(o.plan)
		}
		return !found
	})
	return found
}

// deleteEpisodes is deleteSteps for runs of steps that overlap. A race needs all of one, and rarely another.
func (k *shrinker) deleteEpisodes(ctx context.Context, until, latest time.Time) {
	steps := k.start.plan.Steps
	episodes := make([]int, len(steps)) // of each step
	for i := 1; i < len(steps); i++ {
		if episodes[i] = episodes[i-1]; steps[i].Healed {
			episodes[i]++
		}
	}
	k.reduce(ctx, k.start, episodeGrain, episodes[len(steps)-1]+1, until, latest, func(keep func(int) bool) []faultplan.Step {
		return keepSteps(steps, func(i int) bool { return keep(episodes[i]) })
	})
}

// shortest returns the simplest part of the start that has failed, even if by luck: it has what matters.
func (k *shrinker) shortest() *candidate {
	return k.best(func(c *candidate) float64 {
		if c.plan.Seed != k.start.plan.Seed {
			return 0
		}
		return 1
	})
}

// deleteSites is deleteSteps for the sites of the best candidate so far.
func (k *shrinker) deleteSites(ctx context.Context, until, latest time.Time) {
	for last := math.MaxInt; ; {
		c := k.shortest()
		sites := sitesOf(c.plan.Steps)
		if len(sites) <= 1 || last <= maxParts || len(sites) >= last {
			return
		}
		last = len(sites)
		k.reduce(ctx, c, siteGrain, len(sites), until, latest, func(keep func(int) bool) []faultplan.Step {
			return keepSites(c.plan.Steps, func(site string) bool { return keep(slices.Index(sites, site)) })
		})
	}
}

// sitesOf returns the sites that some steps name, each once.
func sitesOf(steps []faultplan.Step) (sites []string) {
	for _, step := range steps {
		sites = append(sites, step.Sites...)
	}
	return slices.Compact(slices.Sorted(slices.Values(sites)))
}

// keepSites returns steps with some of their sites. A step that has lost all of them is deleted.
func keepSites(steps []faultplan.Step, keep func(site string) bool) []faultplan.Step {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Sites = slices.DeleteFunc(slices.Clone(steps[i].Sites), func(site string) bool { return !keep(site) })
	}
	return keepSteps(steps, func(i int) bool { return steps[i].Sites == nil || len(steps[i].Sites) > 0 })
}
