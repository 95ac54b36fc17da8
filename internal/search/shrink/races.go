package shrink

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// attemptRepeatedly shrinks a failure that may be a race, or may need one exact schedule, until the result is a good regression
// test or time runs short.
//
// The trial that found a race may be a poor starting point. It may have needed an accident, such as an election that no step
// caused. Or the race also occurs without preemption, so that the plan has no site, or an innocent site gets the blame. After a
// weak result, another trial with the same failure therefore becomes the starting point. Likewise, a simulated plan
// that fails with hardly any other schedule would guard nothing after the next edit.
//
// searched is the number of trials that it took to find the race.
func (k *shrinker) attemptRepeatedly(ctx context.Context, until time.Time, searched int) {
	lastStart := k.schedule(until)(70)
	for attempts := 1; ; attempts++ {
		a := raceAttempt{shrinker: k, number: attempts, maxPasses: max(minPasses, searched), lastStart: lastStart}
		try := func(r round) { k.try(ctx, a.untilStalled(r)) }
		k.attempt(try, until)
		k.measureLeader(try, until)
		if k.isSatisfied(attempts) || k.now().After(lastStart) || ctx.Err() != nil {
			return
		}
		unfinished := a.stalled()
		if !k.findAgain(ctx, lastStart) && !unfinished {
			return
		}
	}
}

// maxAttempts bounds the search for a sturdier simulated plan. Some failures are rare with any plan.
const maxAttempts = 3

// isSatisfied reports whether another starting point is unlikely to give a better plan than the leader.
func (k *shrinker) isSatisfied(attempts int) bool {
	c := k.leader()
	if !k.failure.IsSimulated() {
		return c.namesRace()
	}
	isVague := manySites(c.plan) || manyYields(c.plan)
	isMeasured := c.runs > minRuns // a stalled attempt may leave a leader that has run once, and failed by luck
	if !isMeasured || (isVague && k.wantsPreemption()) {
		return false
	}
	isSturdy := c.failures >= minRuns && (c.namesRace() || !k.wantsPreemption())
	return (isSturdy && !isVague) || attempts >= maxAttempts
}

// wantsPreemption reports whether the failure is to be explained by a preemption. A simulation has yields for that too, but they
// hit some windows too rarely to be narrowed down.
func (k *shrinker) wantsPreemption() bool {
	p := k.leader().plan
	yieldsAreVague := manyYields(p) && k.failure.Space.Kinds[fault.Preempt] != nil
	return !k.failure.IsSimulated() || len(sitesOf(p.Steps)) > 0 || yieldsAreVague
}

// manySites reports whether a plan has too many sites to pinpoint a race.
func manySites(p faultplan.Plan) bool { return len(sitesOf(p.Steps)) > faultplan.FewSites }

// namesRace reports whether the candidate has few sites, and fails at least every other time.
func (c *candidate) namesRace() bool { return !manySites(c.plan) && 2*c.failures >= c.runs }

// minPasses is the minimum number of candidates in a row that have to pass before an attempt counts as stalled.
const minPasses = 25

// A raceAttempt is an attempt at shrinking that is abandoned if it makes no progress.
type raceAttempt struct {
	shrinker  *shrinker
	number    int       // from 1
	passes    int       // the number of passing runs since a candidate last failed
	maxPasses int       // the attempt is stalled after this many passes
	lastStart time.Time // after this time it is too late for another attempt
}

// stalled reports whether a new starting point is more promising than more candidates from the current one.
func (a *raceAttempt) stalled() bool {
	if a.passes < a.maxPasses || !a.shrinker.now().Before(a.lastStart) {
		return false
	}
	k := a.shrinker
	neverRepeats := k.failure.IsSimulated() && a.passes >= maxTries && k.leader().failures == 1
	preemptionMayHelp := manyYields(k.shortest().plan) && k.wantsPreemption()
	return manySites(k.shortest().plan) || ((neverRepeats || preemptionMayHelp) && a.number < maxAttempts)
}

// untilStalled returns a round that has no candidates while the attempt is stalled.
func (a *raceAttempt) untilStalled(r round) round {
	limited := r
	limited.next = func() *candidate {
		if a.stalled() {
			return nil
		}
		return r.next()
	}
	limited.done = func(c *candidate, failed bool) {
		a.passes++
		if failed {
			a.passes = 0
		}
		r.ended(c, failed)
	}
	return limited
}

// findAgain runs new trials until one has the same failure, and preemptions if those are wanted. It makes that trial the starting point.
func (k *shrinker) findAgain(ctx context.Context, until time.Time) (found bool) {
	k.searcher.Each(ctx, false, func() (trial.Spec, bool) {
		theme := faultplan.ThemeOf(k.failure.Plan.Seed, k.failure.Space)
		if k.wantsPreemption() {
			theme = faultplan.RacesIn(k.failure.Space)
		}
		plan := faultplan.Plan{Seed: theme.Seed(search.NewSeed(k.rand.Uint64()))}
		return trial.Spec{Plan: plan, Brief: !k.failure.Waited, Discard: true, Proven: k.failure.Space.Actions}, k.now().Before(until)
	}, func(_ trial.Spec, o search.Outcome) bool {
		found = k.recognize(o) && (len(sitesOf(o.Plan.Steps)) > 0 || !k.wantsPreemption())
		if found {
			k.startFrom(o)
		}
		return !found
	})
	return found
}

// deleteEpisodes is like deleteSteps, for episodes: sequences of steps that overlap. A race needs all steps of one episode, and
// rarely a second episode.
func (k *shrinker) deleteEpisodes(try trier, until, latest time.Time) {
	steps := k.start.plan.Steps
	episodes := make([]int, len(steps)) // the episode of each step
	for i := 1; i < len(steps); i++ {
		episodes[i] = episodes[i-1]
		if steps[i].Healed {
			episodes[i]++
		}
	}
	k.reduce(try, k.start, episodeGrain, episodes[len(steps)-1]+1, until, latest, func(keep func(int) bool) *candidate {
		return k.withSteps(k.start, keepSteps(steps, func(i int) bool { return keep(episodes[i]) }))
	})
}

// shortest returns the simplest candidate from the current starting point that has failed, even if only by luck: it contains the
// parts that matter.
func (k *shrinker) shortest() *candidate {
	return k.best(func(c *candidate) float64 {
		if c.plan.Seed != k.start.plan.Seed {
			return 0
		}
		return 1
	})
}

// deleteSites is like deleteSteps, for the sites of the best candidate so far.
func (k *shrinker) deleteSites(try trier, until, latest time.Time) {
	for last := math.MaxInt; ; {
		c := k.shortest()
		sites := sitesOf(c.plan.Steps)
		if len(sites) <= 1 || last <= maxParts || len(sites) >= last {
			return
		}
		last = len(sites)
		k.reduce(try, c, siteGrain, len(sites), until, latest, func(keep func(int) bool) *candidate {
			return k.withSteps(c, keepSites(c.plan.Steps, func(site string) bool { return keep(slices.Index(sites, site)) }))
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

// keepSites returns steps with only the sites that keep accepts. A step that has lost all its sites is deleted.
func keepSites(steps []faultplan.Step, keep func(site string) bool) []faultplan.Step {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Sites = slices.DeleteFunc(slices.Clone(steps[i].Sites), func(site string) bool { return !keep(site) })
	}
	return keepSteps(steps, func(i int) bool { return steps[i].Sites == nil || len(steps[i].Sites) > 0 })
}
