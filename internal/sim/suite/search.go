package suite

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file tries seeds on one test, or on several together. Each error is the machine's trouble, or context.Canceled.

const (
	// steadySeeds is how many seeds a test gets that fails them all. One that fails three times in four then passes one of them,
	// except once in 10,000.
	steadySeeds = 32
	// replaySeeds is how many a test gets that has failed only on real Go.
	replaySeeds = 500

	// The CPU time after which a test gets no more seeds: for each five that it was to get, and for the two purposes above. The tests
	// of a package share replayCost.
	usualCost, steadyCost, replayCost = 2 * time.Second, 10 * time.Second, 10 * time.Second

	// maxOmitted is how many parts a search leaves out before it gives up. Each costs a trial.
	maxOmitted = 64
)

// A search is the trials of a top-level test, or those that several tests share. Call its methods from one goroutine at a time.
type search struct {
	*run
	pkg  *Package
	test *Test  // Main, if the trials have several
	base recipe // without a seed
	// alone has the failures that each of several tests has had in its own search, by test and by part. It is nil for a single test.
	alone map[string]map[string][]Failure

	evidence
	nextSeed  func() uint64
	drawsRare bool          // every other seed gets rare variations, even without -with
	seeds     int           // that have run
	cpu       time.Duration // of their trials
	runs      atomic.Int64  // of all its trials, also those that explain a failure
	spent     atomic.Int64  // the CPU time of those
	omissions int           // the parts that it has added to base.omit
	isOver    bool          // no seed could change the result

	// See seeds.go.
	efforts  job.Efforts   // the sum for the usual seeds
	allotted int           // seeds; 0 for only those that advance is asked for
	cpuLimit time.Duration // at which it forgoes the rest of those
	yielding int           // how many seeds were chosen for their yields
	block    seedBlock
	services [job.NumServices]atomic.Int64 // how many trials have had each

	shown     *trial   // whose log is shown; nil before the first
	details   []string // a line for each of the first trials
	stuck     []stuckIn
	explained []string // the origins of the failures that have a table
}

func (r *run) newSearch(p *Package, t *Test) *search {
	s := &search{run: r, pkg: p, test: t, nextSeed: r.seedSource(), drawsRare: r.For > 0}
	s.base = recipe{Selection: r.Selection, omit: r.Omit, without: r.Without}
	if t.Name != "" {
		s.base = r.only(s.base, t.Name)
	}
	return s
}

// advance tries seeds until the search has had so many, and until some time, width of them at once.
func (s *search) advance(ctx context.Context, least int, until time.Time, width int) error {
	s.pkg.begin()
	defer func(began time.Time) { s.test.Elapsed += time.Since(began) }(time.Now())
	for !s.isOver && s.goesOn(ctx) {
		n := s.seedsWanted(least)
		if time.Now().Before(until) {
			n = s.batch(width)
		}
		if n == 0 {
			s.test.IsSearched = true
			return nil
		}
		if s.seeds == 0 { // only that shows whether more are needed
			n = 1
		} else if s.seeds < seeds.PlainTrials { // the later seeds depend on these
			n = min(n, seeds.PlainTrials-s.seeds)
		}
		if err := s.trySeeds(ctx, min(n, s.batch(width)), width); err != nil {
			return err
		}
	}
	s.test.IsSearched = s.test.IsSearched || s.isOver
	return nil
}

// batch returns how many seeds to try before looking at their results. Cores wait for the slowest trial of a batch, but those after a
// failure are wasted.
func (s *search) batch(width int) int {
	const mostCPU = 20 * time.Millisecond // for each core
	perCore := min(s.seeds/8/width, int(mostCPU*time.Duration(s.seeds)/max(s.cpu, 1)))
	return width * max(perCore, 1)
}

// seedsWanted returns how many more seeds the search needs, to have had so many and to know which of its failures are flakes.
func (s *search) seedsWanted(least int) int {
	if s.seeds < least && (s.seeds < 2 || s.cpu < usualCost*time.Duration(max(least/seeds.PlainTrials, 1))) {
		return least - s.seeds
	}
	// A replay needs to know that only of a test that may depend on the others.
	isOnlyReplay := s.rules.IsReplay && (len(s.pkg.searches) == 1 || s.alone != nil)
	missing := steadySeeds - (s.seeds - s.yielding) // only seeds of every kind tell whether a failure is a flake
	if !isOnlyReplay && s.isUndecided() && missing > 0 && (s.cpu < steadyCost || !s.isSteadyEnough()) {
		return missing
	}
	if s.seeds < s.allotted && s.cpu+s.cpu/time.Duration(s.seeds) < s.cpuLimit {
		return s.allotted - s.seeds
	}
	if s.seeds < least && s.For == 0 {
		s.test.Cost = s.cpu / time.Duration(s.seeds)
	}
	return 0
}

// isUndecided reports whether further seeds could change the outcome of some failure.
func (s *search) isUndecided() bool {
	return slices.ContainsFunc(s.failures, func(f *Failure) bool { return f.Evidence.WantsSeeds() })
}

// isSteadyEnough reports whether the policy can do without further trials, for each failure that no trial has got past.
func (s *search) isSteadyEnough() bool {
	return !slices.ContainsFunc(s.failures, func(f *Failure) bool {
		return f.Evidence.WantsSeeds() && !f.Evidence.HasPassed && !f.Evidence.IsSteady()
	})
}

// seekReplay tries more seeds, as -for would, on one of so many tests that have failed only on real Go.
func (s *search) seekReplay(ctx context.Context, tests int) error {
	s.drawsRare = true
	for limit := s.cpu + replayCost/time.Duration(tests); s.seeds < replaySeeds && s.cpu < limit && !s.isOver && s.failures == nil; {
		if err := s.trySeeds(ctx, s.share(tests), s.share(tests)); err != nil {
			return err
		}
	}
	return nil
}

// trySeeds runs the next n seeds, width of them at once, and takes their results in their order.
func (s *search) trySeeds(ctx context.Context, n, width int) error {
	type attempt struct {
		recipe recipe
		trial  *trial
		err    error
	}
	attempts := make([]*attempt, n)
	for i := range attempts {
		attempts[i] = &attempt{recipe: s.nextRecipe(s.seeds + i)}
	}
	each(width, attempts, func(a *attempt) { a.trial, a.err = s.confirm(ctx, a.recipe) })
	for _, a := range attempts {
		t := a.trial
		if a.err != nil || s.isOver {
			return a.err
		}
		s.seeds++
		s.trials.Add(1)
		s.cpu += t.CPU
		s.addEfforts(t.Efforts)
		if err := s.follow(ctx, t); err != nil {
			return err
		}
		if s.seeds == seeds.PlainTrials {
			s.allot()
		}
	}
	return nil
}

// confirm is like try. But if a restored process shows anything new, the trial is run again in a new one, as its replay would be. So
// no verdict rests on restoring.
func (s *search) confirm(ctx context.Context, c recipe) (*trial, error) {
	t, err := s.try(ctx, c)
	isNew := func(occurred sim.Failure) bool {
		return !slices.ContainsFunc(s.failures, func(f *Failure) bool { return f.Is(occurred) && f.Gist() == occurred.Gist() })
	}
	if err != nil || !t.Service.IsRestored() || t.Stop == nil && !slices.ContainsFunc(t.Failures, isNew) {
		return t, err
	}
	return s.tryAnew(ctx, c)
}

// try runs the trial of a recipe in the cheapest way.
func (s *search) try(ctx context.Context, c recipe) (*trial, error) {
	return s.tryPlan(ctx, c, s.planOf(c))
}

// tryAnew runs the trial of a recipe in a new process.
func (s *search) tryAnew(ctx context.Context, c recipe) (*trial, error) {
	return s.tryPlan(ctx, c, c.plan())
}

// planOf returns the plan of a recipe, for a server if that pays.
func (s *search) planOf(c recipe) sim.PlainTrial {
	plan := c.plan()
	plan.MayRestore = s.mayRestore(c.seed)
	return plan
}

// tryPlan runs the plan of a recipe. The result has only those rare variations that it has had an occasion for.
func (s *search) tryPlan(ctx context.Context, c recipe, plan sim.PlainTrial) (*trial, error) {
	run, err := s.execute(ctx, c, plan)
	if odds := plan.Plan.Vary; c.shrunk == nil { // otherwise they serve the replay without -shrunk
		c.with = slices.DeleteFunc(slices.Clone(c.with), func(kind vary.Kind) bool { return odds[kind] == 0 || slices.Contains(run.Facts.Unused, kind) })
	}
	return &trial{recipe: c, PlainRun: run}, err
}

// execute runs the tests of a recipe with some plan.
func (s *search) execute(ctx context.Context, c recipe, plan sim.PlainTrial) (sim.PlainRun, error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	coverDir := s.pkg.coverDir
	if s.runs.Add(1) > sim.MaxCovered {
		coverDir = ""
	}
	run, err := s.simulatorOf(s.pkg, c, coverDir).RunPlain(ctx, plan)
	s.pkg.inputs.add(run.Inputs)
	s.spent.Add(int64(run.CPU))
	s.services[run.Service].Add(1)
	// What no test is to blame for belongs to the only one.
	if run.Stop != nil {
		run.Stop.Test = cmp.Or(run.Stop.Test, c.top)
	}
	for i, f := range run.Failures {
		run.Failures[i].Test = cmp.Or(f.Test, c.top)
	}
	return run, err
}

// follow takes the result of a seed. If some parts have kept the others from their end, it runs the seed again without those.
func (s *search) follow(ctx context.Context, t *trial) (err error) {
	for {
		obstacles := s.spoilers(t)
		if obstacles == nil {
			obstacles = s.observe(t)
		}
		if err := s.explainNew(ctx); err != nil || obstacles == nil || s.isOver {
			return err
		}
		again := t.omitting(obstacles...)
		if len(again.omit) == len(t.omit) || s.omissions+len(again.omit)-len(s.base.omit) > maxOmitted+len(s.alone)/2 {
			t.Stop = &sim.Stop{Test: t.top, Text: "too many of its parts cannot run to their end"}
			s.tally(t.top).stopped, s.isOver = t, true
			return nil
		}
		if t, err = s.confirm(ctx, again); err != nil {
			return err
		}
		if s.failures != nil { // otherwise a few limits would cost a test its seeds
			s.cpu += t.CPU
		}
	}
}

// observe adds a trial to the evidence, and returns the part that has ended it early, unless that is all that the trial runs.
func (s *search) observe(t *trial) (obstacles []string) {
	if s.rules.IsReplay && s.seeds > 1 && t.Failures != nil { // the further seeds of a replay only look for a pass
		return nil
	}
	s.add(t, s.pkg.known)
	s.keep(t)
	if crash := t.crash(); crash != nil && crash.Test != t.top {
		if s.tally(crash.Test).isRed() { // otherwise the next seed has to show whether it is a flake
			s.omit(crash.Test)
		}
		return []string{crash.Test}
	}
	if t.Stop == nil {
		s.isOver = s.isOver || !s.isVaried || s.hasNothingToLearn(t)
		return nil
	}
	own := s.tally(t.Stop.Test)
	own.stopped = cmp.Or(own.stopped, t)
	if t.Stop.Test == t.top {
		s.isOver = s.isOver || !s.mayShowMore(t)
		return nil
	}
	s.omit(t.Stop.Test)
	return []string{t.Stop.Test}
}

// omit leaves some parts out of all further seeds.
func (s *search) omit(names ...string) {
	before := len(s.base.omit)
	s.base = s.base.omitting(names...)
	s.omissions += len(s.base.omit) - before
}

// hasNothingToLearn reports whether further seeds could change nothing for the test of a trial itself, or for any of its innermost parts.
func (s *search) hasNothingToLearn(t *trial) bool {
	isOpen := func(name string) bool {
		own := s.tally(name)
		return (!own.isRed() || s.Accept) && (own.failedTrials < steadySeeds || own.passes != nil)
	}
	leaves := t.Log.Innermost(func(*transcript.Test) bool { return true })
	return t.Failures != nil && !(isOpen(t.top) && slices.ContainsFunc(leaves, func(log *transcript.Test) bool { return isOpen(log.Name) }))
}

// mayShowMore reports whether other seeds can still show a flake in what comes before a limit, and are quick to get there.
func (s *search) mayShowMore(t *trial) bool {
	isCheap := t.CPU < usualCost/seeds.PlainTrials
	noneGetsFurther := s.For > 0 && s.seeds >= steadySeeds && s.shown.Stop != nil // so the time is better spent on real Go
	return t.top != "" && !t.Stop.NeedsNodes && isCheap && !t.Facts.Unvaried && !noneGetsFurther
}
