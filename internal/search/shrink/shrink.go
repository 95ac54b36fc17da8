// Package shrink reduces the plan of a failed trial to the steps that matter, even if the failure does not
// always repeat.
package shrink

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
)

const (
	fewSteps      = 4  // a plan with more steps is hard to understand
	readableSteps = 6  // one with more is worth all the time that is left
	manySteps     = 16 // one with more is cut to an excerpt first
	minRuns       = 5  // the number of runs needed to estimate how often a plan repeats its failure
	maxTries      = 50 // of a saved plan's replay
	// UnmeasuredTries is the number of tries for a plan that has failed once, and whose failure rate is unknown.
	UnmeasuredTries = 20
)

// A Result is the best plan that shrinking has found.
type Result struct {
	Plan           faultplan.Plan
	Failures, Runs int             // how often the plan failed again, in how many runs; Runs is 0 if there was no time to measure that
	Tries          int             // the number of tries that a replay needs
	Finished       bool            // more shrinking is unlikely to help
	IsOutOfTime    bool            // the budget has ended before it was known which of several steps are needed
	Exact          bool            // a simulation has failed with the plan's schedule, so the first try of a replay fails
	Broad          bool            // the reruns did not repeat the Detail of the failure's identity
	Needs          []vary.Kind     // those of the plan's variations without which it has not failed
	Yielded        []vary.Yielded  // in a failure of the plan; only Variations sets it
	Recorded       *search.Outcome // a failure of the plan, with artifacts; may be nil
	Other          *search.Outcome // the first failure of any candidate that differs from the original failure; may be nil
}

// Budget returns how long a failure is worth shrinking.
func Budget(failure trial.Result) time.Duration {
	const least, most = 90 * time.Second, 5 * time.Minute
	// A race fails rarely until most of its sites are gone, and a storm until most of its steps are.
	if p := failure.Plan; manySites(p) || manyYields(p) || len(p.Steps) > manySteps {
		return most
	}
	return min(max(20*(failure.Took+failure.Setup), least), most).Round(time.Second)
}

// IsMinimal reports whether a plan is too short to be worth shrinking.
func IsMinimal(p faultplan.Plan) bool {
	isShort := len(p.Steps) <= 1 && len(p.Vary) <= 1
	return isShort && !manySites(p) && !manyYields(p)
}

// Run shrinks a failure for at most the budget, or until ctx ends. It calls progress instead of the Stage's Progress.
func Run(ctx context.Context, s search.Stage, failure search.Outcome, budget time.Duration, progress func(best Result)) Result {
	k := newShrinker(s, failure, progress)
	c := k.shrink(ctx, budget)
	k.recordWitness(ctx, c)
	r := k.result(c, ctx.Err() == nil && c.runs > 1)
	r.IsOutOfTime = k.isInterrupted && len(c.plan.Steps) > 1 && len(c.plan.Steps) >= k.undecided
	return r
}

// recordWitness repeats a simulated failure for its artifacts, if the candidate has none. Other schedules may fail too rarely.
func (k *shrinker) recordWitness(ctx context.Context, c *candidate) {
	failedInSimulation := c.witness != nil && c.witness.IsSimulated()
	if c == k.original || c.recorded != nil || !failedInSimulation {
		return
	}
	k.searcher.Each(ctx, true, func() (trial.Spec, bool) {
		return trial.Spec{Plan: c.witness.Plan, Replay: true}, true
	}, func(_ trial.Spec, o search.Outcome) bool {
		if k.recognize(o) {
			c.recorded = &o
		} else {
			c.witness = nil // it does not repeat
			o.Discard()
		}
		return false
	})
}

func (k *shrinker) result(c *candidate, finished bool) Result {
	r := Result{Plan: c.plan, Finished: finished, Broad: k.broad, Needs: k.needs(c), Recorded: c.recorded, Other: k.other}
	if failed := cmp.Or(c.recorded, c.witness); failed != nil {
		r.Plan.Schedule, r.Plan.Origin = failed.Plan.Schedule, failed.Plan.Origin
		r.Plan.Fingerprint = failed.Simulation.Fingerprint
		r.Exact = failed.IsSimulated() && failed.Simulation.Diverged == ""
	}
	r.Failures, r.Runs = c.repeats()
	r.Tries = min(triesFor(r.Failures, r.Runs)+len(c.plan.Neighbors()), maxTries)
	if !finished {
		r.Tries = min(r.Tries, UnmeasuredTries)
	}
	return r
}

// A shrinker looks for the best plan that fails as a given trial did.
type shrinker struct {
	searcher   search.Stage
	failure    search.Outcome
	rand       *rand.Rand
	original   *candidate
	start      *candidate // the starting point, whose parts are being deleted: at first the original
	candidates []*candidate
	byKey      map[string]*candidate
	other      *search.Outcome // the first failure that does not resemble the original
	broad      bool            // see Result

	isInterrupted bool // time has ended the latest deletion of steps
	undecided     int  // the number of steps that it had left

	budget time.Duration
	now    func() time.Time // the clock of the budget
}

func newShrinker(s search.Stage, failure search.Outcome, progress func(best Result)) *shrinker {
	k := &shrinker{searcher: s, failure: failure, rand: rand.New(rand.NewPCG(failure.Plan.Seed, 1)), byKey: make(map[string]*candidate)}
	k.now = time.Now
	k.searcher.Progress = func([]trial.Phase) { progress(k.result(k.leader(), false)) }
	k.startFrom(failure)
	k.original = k.start
	return k
}

// startFrom makes the plan of a failed trial the starting point.
func (k *shrinker) startFrom(failure search.Outcome) {
	k.start = k.candidate(failure.Plan)
	k.start.failures = 1
	k.start.runs = 1
	k.start.witness = &failure
}

// recognize reports whether a trial has failed as the original did, and remembers the first trial that failed differently.
func (k *shrinker) recognize(o search.Outcome) (same bool) {
	same = o.Verdict == judge.Failed && o.Resembles(k.failure.Judgment)
	failedDifferently := !same && o.Verdict == judge.Failed
	if failedDifferently && !o.TimedOut && k.other == nil {
		k.other = &o
	}
	return same
}

func (k *shrinker) candidate(p faultplan.Plan) *candidate {
	key := p.Key()
	c := k.byKey[key]
	if c == nil {
		c = &candidate{plan: p, variants: slices.Concat(shorterVariants(p), varyVariants(p))}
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

// shorterVariants returns a short plan of messages without each of its steps. A reducer assumes that a plan fails if a part of it
// does. That does not hold for these steps, since a message that one has caught is not offered to another.
func shorterVariants(p faultplan.Plan) (variants []faultplan.Plan) {
	if len(p.Steps) > fewSteps || !slices.ContainsFunc(p.Steps, faultplan.Step.IsOnMessages) {
		return nil
	}
	for deleted := range p.Steps {
		v := p
		v.Steps = keepSteps(p.Steps, func(i int) bool { return i != deleted })
		variants = append(variants, v)
	}
	return variants
}

// best returns the candidate that is worth most at the given rates, among the candidates that have failed.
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
	began := k.now()
	share := budget
	searched := k.searcher.Started()
	if k.failure.TimedOut {
		share = budget * 2 / 3 // the rest is for failsAlone
	}
	k.budget = share
	percent := k.schedule(began.Add(share))
	try := func(r round) { k.try(ctx, r) }

	k.dropLaterSteps(try, percent(15))
	try(round{until: percent(15), next: func() *candidate {
		if c := k.start; c.runs+c.running <= max(minRuns, k.searcher.Parallel) {
			return c
		}
		return nil
	}})
	k.settleDetail(k.start)
	if len(k.start.plan.Steps) > manySteps {
		k.excerpt(try, percent(45))
	}
	if k.failure.Space.Kinds[fault.Preempt] != nil || k.failure.IsSimulated() {
		k.attemptRepeatedly(ctx, percent(85), searched)
	} else {
		k.attempt(try, percent(85))
	}
	k.persist(try, percent(85))
	k.measureLeader(try, percent(100))
	c := k.leader()
	if k.failure.TimedOut && c != k.original && !k.failsAlone(try, c, began.Add(budget)) {
		c = k.original
	}
	k.discardLosers(c)
	return c
}

// dropLaterSteps starts from the steps that had begun when the failure showed, if they fail without the others. A history is checked
// only at the end, but its anomaly may be much older.
func (k *shrinker) dropLaterSteps(try trier, until time.Time) {
	shown, steps := k.failure.Failure.ShownAt, k.start.plan.Steps
	if shown == 0 || len(k.failure.Steps) != len(steps) {
		return
	}
	needed := 0
	for i, s := range k.failure.Steps {
		if 0 < s.Began && s.Began <= shown {
			needed = i + 1
		}
	}
	if needed == len(steps) {
		return
	}
	c := k.withSteps(k.start, steps[:needed])
	try(round{until: until, next: func() *candidate {
		if c.failures == 0 && c.runs+c.running < minRuns {
			return c
		}
		return nil
	}})
	if c.failures > 0 {
		k.start = c
	}
}

// persist goes on deleting from the leader for as long as that is too long to read. An attempt ends once its evidence says that
// all steps are needed, but a rare failure misleads it.
func (k *shrinker) persist(try trier, until time.Time) {
	for tried := -1; tried < k.searcher.Started() && len(k.leader().plan.Steps) > readableSteps; {
		tried = k.searcher.Started()
		k.start = k.leader()
		k.excerpt(try, until)
		k.deleteSteps(try, k.start, until, until)
		k.compete(try, until)
	}
}

func (k *shrinker) discardLosers(winner *candidate) {
	for _, c := range k.candidates {
		if c != winner && c.recorded != nil {
			c.recorded.Discard()
		}
	}
}

// attempt deletes parts of the starting point, and lets the resulting candidates compete.
func (k *shrinker) attempt(try trier, until time.Time) {
	percent := k.schedule(until)
	k.start = k.deleteVariations(try, k.start, percent(25))
	if k.start.plan.Vary[vary.Yield] > 0 {
		k.deleteFaults(try, percent(55))
		k.deleteYields(try, percent(80), until)
	} else {
		k.deleteFaults(try, until)
	}
	k.compete(try, until)
}

// deleteFaults finds candidates with fewer steps than the starting point, and fewer sites in them.
func (k *shrinker) deleteFaults(try trier, until time.Time) {
	percent := k.schedule(until)
	if steps := k.start.plan.Steps; len(sitesOf(steps)) > 1 {
		// Each deletion makes the next easier: trials get shorter, and fewer goroutines are in the way.
		k.deleteEpisodes(try, percent(30), percent(60))
		k.deleteSites(try, percent(80), until)
		k.deleteSteps(try, k.shortest(), percent(90), until)
	} else {
		k.deleteSteps(try, k.start, percent(75), until)
	}
}

// schedule returns a function that gives the time at which a percentage of the period from now until end has passed.
func (k *shrinker) schedule(end time.Time) func(percent time.Duration) time.Time {
	now := k.now()
	return func(percent time.Duration) time.Time { return now.Add(end.Sub(now) * percent / 100) }
}

// A round is one phase of shrinking.
type round struct {
	until  time.Time         // no trial starts later
	next   func() *candidate // returns the candidate to run; nil if there is none for now
	done   func(c *candidate, failed bool)
	record bool // keep the artifacts of one failure of each candidate
	alone  bool
}

func (r round) ended(c *candidate, failed bool) {
	if r.done != nil {
		r.done(c, failed)
	}
}

// A trier runs the rounds of an attempt. It may end them early.
type trier func(round)

// try runs a round. Only a failure that resembles the original counts as a failure.
func (k *shrinker) try(ctx context.Context, r round) {
	k.searcher.Each(ctx, r.alone, func() (trial.Spec, bool) {
		if !k.now().Before(r.until) {
			return trial.Spec{}, false
		}
		c := r.next()
		if c == nil {
			return trial.Spec{}, false
		}
		c.running++
		c.started++
		return trial.Spec{Plan: c.plan, Replay: true, Try: c.started, Brief: !k.failure.Waited, Discard: !r.record || c.recorded != nil}, true
	}, func(sp trial.Spec, o search.Outcome) bool {
		c, same := k.candidate(sp.Plan), k.recognize(o)
		c.running--
		c.runs++
		if same {
			c.failures++
			c.witness = cmp.Or(c.witness, &o)
		} else if o.Verdict == judge.Failed && k.failure.Failure.Broad().Covers(o.Failure.Identity) {
			c.otherDetail++
			k.doubtDetail()
		}
		if isWanted := !sp.Discard && c.recorded == nil; same && isWanted && !isCutShort(ctx, o) {
			c.recorded = &o
		} else {
			o.Discard()
		}
		r.ended(c, same)
		return true
	})
}

// isCutShort reports whether the budget has ended before a simulated failure could run twice. recordWitness then has time for that.
func isCutShort(ctx context.Context, o search.Outcome) bool {
	return ctx.Err() != nil && o.Simulation.Diverged != ""
}

// deleteSteps finds candidates with fewer steps. It goes on until latest if they still have many.
func (k *shrinker) deleteSteps(try trier, from *candidate, until, latest time.Time) {
	steps := from.plan.Steps
	with := func(keep func(int) bool) *candidate { return k.withSteps(from, keepSteps(steps, keep)) }
	left, isDone := k.reduce(try, from, stepGrain, len(steps), until, latest, with)
	k.isInterrupted, k.undecided = !isDone && !k.now().Before(until), left
}

// withSteps returns the candidate that differs from another in its steps.
func (k *shrinker) withSteps(from *candidate, steps []faultplan.Step) *candidate {
	p := from.plan
	p.Steps = steps
	return k.candidate(p)
}

// maxParts is the maximum number of parts that a reducer distinguishes. Beyond that, adjacent parts are kept or deleted together.
const maxParts = 64

// reduce tries a candidate without some of its parts, which are numbered. It goes on until latest if more
// than a few are left. It returns how many are, and whether they are probably all needed.
func (k *shrinker) reduce(try trier, from *candidate, g grain, parts int, until, latest time.Time, with func(keep func(part int) bool) *candidate) (left int, isDone bool) {
	groups := min(parts, maxParts)
	d := newReducer(k.rand, g, groups, from.failures, from.runs)
	proposed := make(map[*candidate][]subset) // several if the plan has equal steps
	try(round{until: latest, next: func() *candidate {
		if d.current.size() <= g.few && k.now().After(until) {
			return nil
		}
		kept, ok := d.propose()
		if isDone = !ok; isDone {
			return nil
		}
		c := with(func(i int) bool { return kept.has(i * groups / parts) })
		proposed[c] = append(proposed[c], kept)
		return c
	}, done: func(c *candidate, failed bool) {
		d.record(proposed[c][0], failed)
		proposed[c] = proposed[c][1:]
	}})
	return d.current.size(), isDone
}

// keepSteps returns the steps that keep accepts. A step that waited for a deleted step inherits that step's trigger: otherwise it
// would end up waiting for an unrelated step.
func keepSteps(steps []faultplan.Step, keep func(i int) bool) (kept []faultplan.Step) {
	var before faultplan.Step
	for i, step := range steps {
		waitsForPrevious := i > 0 && (step.Then || step.With)
		if waitsForPrevious && !keep(i-1) {
			if step.On == (faultplan.Event{}) {
				step.On, step.After = before.On, before.After+step.After
			}
			step.At = max(step.At, before.At)
			step.With = before.With
			step.Then = before.Then
			step.Healed = step.Healed || before.Healed
		}
		before = step
		if keep(i) {
			kept = append(kept, step)
		}
	}
	return kept
}

// compete runs the candidates that may be the best, by Thompson sampling: a short plan may have failed by rare luck. It also
// tries variants of those candidates with simpler steps.
func (k *shrinker) compete(try trier, latest time.Time) {
	try(round{until: k.now().Add(min(k.budget/6, latest.Sub(k.now()))), next: func() *candidate {
		const draws = 8 // a single draw would end the round while a better candidate is still likely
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
func (k *shrinker) measureLeader(try trier, until time.Time) {
	try(round{until: until, record: true, next: func() *candidate {
		c := k.leader()
		expected := float64(c.running) * float64(c.failures) / float64(c.runs)
		known := c.runs+c.running > minRuns && float64(c.failures)+expected >= minRuns
		done := known && (c.recorded != nil || expected >= 1)
		tooRare := c.runs+c.running > maxTries && c.failures < minRuns
		if done || tooRare {
			return nil
		}
		return c
	}})
}

// failsAlone reports whether a candidate times out without the load of other trials.
func (k *shrinker) failsAlone(try trier, c *candidate, until time.Time) (fails bool) {
	left := min(triesFor(c.repeats()), minRuns)
	try(round{until: until, alone: true, next: func() *candidate {
		if fails || left == 0 {
			return nil
		}
		left--
		return c
	}, done: func(_ *candidate, failed bool) { fails = failed }})
	return fails
}
