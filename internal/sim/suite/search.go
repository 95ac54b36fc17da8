package suite

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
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

// seedSource returns the seeds of a search. Unless the user has named one, the first is calm, so a test that cannot be simulated
// shows that at once.
func (r *run) seedSource() func() uint64 {
	next, count := seedsFrom(cmp.Or(r.Seed, seeds.PlainSeed(0))), 0
	return func() uint64 {
		if count++; count == seeds.PlainTrials+1 && r.For > 0 && r.Seed == 0 {
			next = seedsFrom(seeds.NewSeed(rand.Uint64()))
		}
		return next()
	}
}

func seedsFrom(first uint64) func() uint64 {
	random := seeds.NewRandom(first)
	return func() uint64 {
		spec, _ := random.Next()
		return spec.Plan.Seed
	}
}

// newShuffle returns a random value for -shuffle.
func newShuffle() string { return strconv.Itoa(1 + rand.IntN(1e9)) }

// advance tries seeds until the search has had so many, and until some time, width of them at once.
func (s *search) advance(ctx context.Context, least int, until time.Time, width int) error {
	s.pkg.begin()
	defer func(began time.Time) { s.test.Elapsed += time.Since(began) }(time.Now())
	for !s.isOver && s.goesOn(ctx) {
		n := s.seedsWanted(least)
		if time.Now().Before(until) {
			n = width
		}
		if n == 0 {
			s.test.IsSearched = true
			return nil
		}
		if s.seeds == 0 { // only that shows whether more are needed
			n = 1
		}
		if err := s.trySeeds(ctx, min(n, width)); err != nil {
			return err
		}
	}
	s.test.IsSearched = s.test.IsSearched || s.isOver
	return nil
}

// seedsWanted returns how many more seeds the search needs, to have had so many and to know which of its failures are flakes.
func (s *search) seedsWanted(least int) int {
	if s.seeds < least && (s.seeds < 2 || s.cpu < usualCost*time.Duration(max(least/seeds.PlainTrials, 1))) {
		return least - s.seeds
	}
	// A replay needs to know that only of a test that may depend on the others.
	isOnlyReplay := s.rules.IsReplay && (len(s.pkg.searches) == 1 || s.alone != nil)
	isUndecided := !isOnlyReplay && slices.ContainsFunc(s.failures, func(f *Failure) bool { return f.Evidence.WantsSeeds() })
	if isUndecided && s.seeds < steadySeeds && (s.cpu < steadyCost || !s.isSteadyEnough()) {
		return steadySeeds - s.seeds
	}
	if s.seeds < least && s.For == 0 {
		s.test.Cost = s.cpu / time.Duration(s.seeds)
	}
	return 0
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
		if err := s.trySeeds(ctx, s.share(tests)); err != nil {
			return err
		}
	}
	return nil
}

// nextRecipe returns that of the nth seed of the search, from 0.
func (s *search) nextRecipe(n int) recipe {
	c := s.base.withSeed(s.nextSeed())
	c.with = s.rareKinds(n, c.seed)
	if isReplayed := n == 0 && (s.alone != nil || len(s.pkg.searches) == 1); isReplayed {
		c.shrunk = s.Shrunk
	}
	if s.alone != nil && s.rules.WantsAnyOrder {
		if s.isVaried = true; n > 0 || s.Seed != 0 { // the order of the source shows which tests need their predecessors
			c.shuffle = newShuffle()
		}
	}
	return c
}

// rareKinds returns the rare variations for the nth seed. Every other trial goes without, since only such a trial can show that a
// failure is a flake: see tally.addEnd.
func (s *search) rareKinds(n int, seed uint64) []vary.Kind {
	switch {
	case n == 0 && s.Seed != 0:
		return s.With
	case n%2 == 0, s.rules.IsReplay:
		return nil
	case s.With == nil && s.drawsRare && n >= seeds.PlainTrials:
		return vary.DrawRare(seed)
	}
	return s.With
}

// trySeeds runs the next few seeds at once, and takes their results in their order.
func (s *search) trySeeds(ctx context.Context, n int) error {
	trials, errs := make([]*trial, n), make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		c := s.nextRecipe(s.seeds + i)
		wg.Go(func() { trials[i], errs[i] = s.try(ctx, c) })
	}
	wg.Wait()
	for i, t := range trials {
		if errs[i] != nil || s.isOver {
			return errs[i]
		}
		s.seeds++
		s.trials.Add(1)
		s.cpu += t.CPU
		if err := s.follow(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// try runs the trial of a recipe. The result has only those rare variations that it has had an occasion for.
func (s *search) try(ctx context.Context, c recipe) (*trial, error) {
	run, err := s.execute(ctx, c, c.plan())
	if odds := c.plan().Plan.Vary; c.shrunk == nil { // otherwise they serve the replay without -shrunk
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
		if t, err = s.try(ctx, again); err != nil {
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
