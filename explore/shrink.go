package explore

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault/faultplan"
)

const (
	fewSteps = 4  // a plan with more is hard to understand
	minRuns  = 5  // that tell how often a plan repeats its failure
	maxTries = 50 // of a saved plan's replay
)

// A candidate is a plan that was tried while shrinking.
type candidate struct {
	plan           faultplan.Plan
	failures, runs int
	running        int
	simplified     int              // how many times Step.Simpler went into it
	variants       []faultplan.Plan // with one step simpler, yet to be tried
	recorded       *outcome         // a failure that was run with artifacts
}

// repeats returns how often the candidate has failed again, in how many runs. The first failure is
// why it is considered at all, and would flatter it.
func (c *candidate) repeats() (failures, runs int) { return c.failures - 1, c.runs - 1 }

// rate is a cautious estimate of how often the candidate fails.
func (c *candidate) rate() float64 { return (float64(c.failures) - 0.75) / float64(c.runs+2) }

// worth is how good a regression test the candidate is if it fails at the given rate. A step must
// raise the rate to earn its place, and beyond a rate of one half a few tries make up for the rest.
func (c *candidate) worth(rate float64) float64 {
	w := min(rate, 0.5) * math.Pow(0.6, float64(len(c.plan.Steps))) * math.Pow(1.02, float64(c.simplified))
	if len(c.plan.Steps) > fewSteps {
		w /= 5
	}
	if sites := len(sitesOf(c.plan.Steps)); sites > faultplan.FewSites { // only so few name the race
		w *= 0.3 / math.Sqrt(float64(sites))
	} else if sites > 1 {
		w *= 0.6
	}
	return w
}

// triesFor returns how many tries miss a failure in at most 1 of 100 replays, given how often it has
// repeated. It averages over the rates that could have given those counts (a beta distribution).
func triesFor(failures, runs int) (tries int) {
	for miss := 1.0; miss > 0.01 && tries < maxTries; tries++ {
		miss *= float64(runs-failures+1+tries) / float64(runs+2+tries)
	}
	return tries
}

// A shrinker looks for the best plan that fails as a given trial did.
type shrinker struct {
	*searcher
	failure    outcome
	rand       *rand.Rand
	original   *candidate
	start      *candidate // whose parts are being deleted: the original, or see attemptRace
	candidates []*candidate
	byKey      map[string]*candidate
	other      *outcome // the first failure that does not resemble it

	budget    time.Duration
	searched  int       // the trials before the first candidate
	passes    int       // of candidates, since one has failed
	lastStart time.Time // after which start stays
}

func newShrinker(s *searcher, failure outcome) *shrinker {
	k := &shrinker{searcher: s, failure: failure, rand: rand.New(rand.NewPCG(failure.plan.Seed, 1)), byKey: make(map[string]*candidate), searched: s.started}
	k.startFrom(failure.plan)
	k.original = k.start
	return k
}

// startFrom makes the plan of a trial that has failed the start.
func (k *shrinker) startFrom(p faultplan.Plan) {
	k.start = k.candidate(p)
	k.start.failures, k.start.runs = 1, 1
}

// recognize reports whether a trial has failed as the original did, and remembers the first that failed otherwise.
func (k *shrinker) recognize(o outcome) (same bool) {
	same = o.verdict == failed && o.resembles(k.failure.judgment)
	if !same && o.verdict == failed && !o.timedOut && k.other == nil {
		k.other = &o
	}
	return same
}

// planKey is equal for equal plans.
func planKey(p faultplan.Plan) string { return string(faultplan.File{Plan: p}.Format()) }

func (k *shrinker) candidate(p faultplan.Plan) *candidate {
	key := planKey(p)
	c := k.byKey[key]
	if c == nil {
		c = &candidate{plan: p}
		for i, step := range p.Steps {
			for _, simpler := range step.Simpler() {
				v := p
				v.Steps = slices.Clone(p.Steps)
				v.Steps[i] = simpler
				c.variants = append(c.variants, v)
			}
		}
		k.byKey[key], k.candidates = c, append(k.candidates, c)
	}
	return c
}

// best returns the candidate that is worth most at the given rates, of those that have failed.
func (k *shrinker) best(rate func(*candidate) float64) (best *candidate) {
	most := -1.0
	for _, c := range k.candidates {
		if c.failures == 0 {
			continue
		}
		if w := c.worth(rate(c)); w > most {
			best, most = c, w
		}
	}
	return best
}

func (k *shrinker) leader() *candidate { return k.best((*candidate).rate) }

// shrink returns the best candidate that it finds within the budget, or before ctx ends.
func (k *shrinker) shrink(ctx context.Context, budget time.Duration) *candidate {
	if deadline, ok := ctx.Deadline(); ok {
		budget = min(budget, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	began, share := time.Now(), budget
	if k.failure.timedOut {
		share = budget * 2 / 3 // the rest is for failsAlone
	}
	k.budget = share
	percent := schedule(began.Add(share))

	k.try(ctx, round{until: percent(15), next: func() *candidate {
		if c := k.original; c.runs+c.running <= max(minRuns, k.parallel) {
			return c
		}
		return nil
	}})
	if k.preempts {
		k.attemptRace(ctx, percent(85))
	} else {
		k.attempt(ctx, percent(85))
	}
	k.measureLeader(ctx, percent(100))
	c := k.leader()
	if k.failure.timedOut && c != k.original && !k.failsAlone(ctx, c, began.Add(budget)) {
		c = k.original
	}
	for _, loser := range k.candidates {
		if loser != c && loser.recorded != nil {
			discard(*loser.recorded)
		}
	}
	return c
}

// attempt deletes parts of the start, and has the results compete.
func (k *shrinker) attempt(ctx context.Context, until time.Time) {
	percent := schedule(until)
	if len(sitesOf(k.start.plan.Steps)) > 1 {
		// Each deletion makes the next easier: trials get shorter, and fewer goroutines are in the way.
		k.deleteEpisodes(ctx, percent(30), percent(60))
		k.deleteSites(ctx, percent(80), until)
		k.deleteSteps(ctx, k.shortest(), percent(90), until)
	} else {
		k.deleteSteps(ctx, k.start, percent(75), until)
	}
	k.compete(ctx, until)
}

// schedule returns a function that tells when so many percent of the time from now until end have passed.
func schedule(end time.Time) func(percent time.Duration) time.Time {
	now := time.Now()
	return func(percent time.Duration) time.Time { return now.Add(end.Sub(now) * percent / 100) }
}

// A round is one phase of shrinking.
type round struct {
	until  time.Time         // no trial starts later
	next   func() *candidate // to run; nil if there is none for now
	done   func(c *candidate, failed bool)
	record bool // keep the artifacts of one failure of each candidate
	alone  bool
}

// try runs a round. Only a failure that resembles the original counts as one.
func (k *shrinker) try(ctx context.Context, r round) {
	k.each(ctx, r.alone, func() (spec, bool) {
		if !time.Now().Before(r.until) || k.stalled() {
			return spec{}, false
		}
		c := r.next()
		if c == nil {
			return spec{}, false
		}
		c.running++
		return spec{plan: c.plan, replay: true, discard: !r.record || c.recorded != nil}, true
	}, func(sp spec, o outcome) bool {
		c, same := k.candidate(sp.plan), k.recognize(o)
		c.running--
		c.runs++
		if k.passes++; same {
			c.failures, k.passes = c.failures+1, 0
		}
		if same && !sp.discard && c.recorded == nil {
			c.recorded = &o
		} else {
			discard(o)
		}
		if r.done != nil {
			r.done(c, same)
		}
		return true
	})
}

// deleteSteps finds candidates with fewer steps. It goes on until latest if they still have many.
func (k *shrinker) deleteSteps(ctx context.Context, from *candidate, until, latest time.Time) {
	steps := from.plan.Steps
	k.reduce(ctx, from, stepGrain, len(steps), until, latest, func(keep func(int) bool) []faultplan.Step { return keepSteps(steps, keep) })
}

// maxParts is how many parts of a plan a reducer tells apart. Beyond that, neighbors go together.
const maxParts = 64

// reduce tries a candidate without some of its parts, which are numbered. It goes on until latest if more
// than a few are left.
func (k *shrinker) reduce(ctx context.Context, from *candidate, g grain, parts int, until, latest time.Time, with func(keep func(part int) bool) []faultplan.Step) {
	groups := min(parts, maxParts)
	d := newReducer(k.rand, g, groups, from.failures, from.runs)
	proposed := make(map[*candidate][]subset) // several if the plan has equal steps
	k.try(ctx, round{until: latest, next: func() *candidate {
		if d.current.size() <= g.few && time.Now().After(until) {
			return nil
		}
		kept, ok := d.propose()
		if !ok {
			return nil
		}
		p := from.plan
		p.Steps = with(func(i int) bool { return kept.has(i * groups / parts) })
		c := k.candidate(p)
		proposed[c] = append(proposed[c], kept)
		return c
	}, done: func(c *candidate, failed bool) {
		d.record(proposed[c][0], failed)
		proposed[c] = proposed[c][1:]
	}})
}

// keepSteps returns some of the steps. One that waited for a deleted step takes its place: otherwise it
// would come to wait for a step that it had nothing to do with.
func keepSteps(steps []faultplan.Step, keep func(i int) bool) (kept []faultplan.Step) {
	var before faultplan.Step
	for i, step := range steps {
		if (step.Then || step.With) && i > 0 && !keep(i-1) {
			if step.On == (faultplan.Event{}) {
				step.On, step.After = before.On, before.After+step.After
			}
			step.At, step.With, step.Then, step.Healed = max(step.At, before.At), before.With, before.Then, step.Healed || before.Healed
		}
		if before = step; keep(i) {
			kept = append(kept, step)
		}
	}
	return kept
}

// compete runs the candidates that may be the best, by Thompson sampling: a short plan may have failed
// by rare luck. It also tries simpler steps in them.
func (k *shrinker) compete(ctx context.Context, latest time.Time) {
	k.try(ctx, round{until: time.Now().Add(min(k.budget/6, time.Until(latest))), next: func() *candidate {
		const draws = 8 // one would end the round while a better candidate is still likely
		for range draws {
			c := k.best(func(c *candidate) float64 { return k.beta(c.failures, c.runs-c.failures+1) })
			settled := c.runs+c.running > minRuns
			if len(c.variants) > 0 && (settled || k.rand.IntN(2) == 0) {
				v := k.candidate(c.variants[0])
				v.simplified, c.variants = c.simplified+1, c.variants[1:]
				return v
			}
			if !settled || c.failures < minRuns {
				return c
			}
		}
		return nil
	}})
}

// beta draws from the beta distribution with the parameters a and b.
func (k *shrinker) beta(a, b int) float64 {
	gamma := func(n int) (sum float64) {
		for range n {
			sum += k.rand.ExpFloat64()
		}
		return sum
	}
	x := gamma(a)
	return x / (x + gamma(b))
}

// measureLeader runs the leading candidate, which may change meanwhile, until its rate is roughly known
// and one of its failures has artifacts.
func (k *shrinker) measureLeader(ctx context.Context, until time.Time) {
	k.try(ctx, round{until: until, record: true, next: func() *candidate {
		c := k.leader()
		expected := float64(c.running) * float64(c.failures) / float64(c.runs)
		known := c.runs+c.running > minRuns && float64(c.failures)+expected >= minRuns
		if known && (c.recorded != nil || expected >= 1) || c.runs+c.running > maxTries && c.failures < minRuns {
			return nil
		}
		return c
	}})
}

// failsAlone reports whether a candidate times out without the load of other trials.
func (k *shrinker) failsAlone(ctx context.Context, c *candidate, until time.Time) (fails bool) {
	left := min(triesFor(c.repeats()), minRuns)
	k.try(ctx, round{until: until, alone: true, next: func() *candidate {
		if left--; fails || left < 0 {
			return nil
		}
		return c
	}, done: func(_ *candidate, failed bool) { fails = failed }})
	return fails
}
