package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file tries seeds on one test, or on several together.

const (
	// constantSeeds is how many seeds a test has to fail before it always fails. One that fails three times in four then passes one of
	// them, except once in 10,000.
	constantSeeds = 32

	// The CPU time after which a test gets no more seeds, once it has had two: for each five that it was to get, and to find out
	// whether it always fails.
	usualCost, constantCost = 2 * time.Second, 10 * time.Second

	// maxOmitted is how many subtests are left out of a search before their test is. Each costs a trial.
	maxOmitted = 64
)

// A search is the trials of a top-level test, or those that several tests share. Call its methods from one goroutine at a time.
type search struct {
	*run
	pkg   *Package
	test  *Test    // Main, if the trials have several
	tests []string // those that they have
	base  recipe   // without a seed

	members map[string]*member // by the names in tests; only if those are several

	evidence
	nextSeed func() uint64
	seeds    int           // that have run
	cpu      time.Duration // of their trials
	runs     atomic.Int64  // of all its trials, those of experiments too
	omitted  []string      // the subtests, or tests, that no further trial runs
	isOver   bool          // no seed could change the result

	shown   *attempt // whose log is shown; nil before the first
	details []string // a line for each of the first trials
	stuck   []facts.Stuck

	constants int // that have been explained
}

func (r *run) newSearch(p *Package, t *Test) *search {
	s := &search{run: r, pkg: p, test: t, tests: []string{t.Name}, nextSeed: r.seedSource()}
	s.base = recipe{Selection: r.Selection, top: t.Name, without: r.Without}
	return s
}

func (s *search) isTogether() bool { return s.base.top == "" }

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

// newShuffle returns a random value for -shuffle.
func newShuffle() string { return strconv.Itoa(1 + rand.IntN(1e9)) }

func seedsFrom(first uint64) func() uint64 {
	random := seeds.NewRandom(first)
	return func() uint64 {
		spec, _ := random.Next()
		return spec.Plan.Seed
	}
}

// advance tries seeds until the search has had so many, and until some time, width of them at once. The error is the machine's trouble.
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
			return unlessCanceled(err)
		}
	}
	s.test.IsSearched = s.test.IsSearched || s.isOver
	return nil
}

func unlessCanceled(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// seedsWanted returns how many more seeds the search needs, to have had so many and to know which of its failures are constant.
func (s *search) seedsWanted(least int) int {
	affords := func(cost time.Duration) bool { return s.seeds < 2 || s.cpu < cost }
	if s.seeds < least && affords(usualCost*time.Duration(max(least/seeds.PlainTrials, 1))) {
		return least - s.seeds
	}
	if s.seeds < constantSeeds && affords(constantCost) && s.mayBeConstant() {
		return constantSeeds - s.seeds
	}
	if s.seeds < least && !s.isTogether() && s.For == 0 {
		s.test.Cost = s.cpu / time.Duration(s.seeds)
	}
	return 0
}

// mayBeConstant reports whether some failure has occurred with every seed so far.
func (s *search) mayBeConstant() bool { return slices.ContainsFunc(s.order, (*record).isWaiting) }

// trySeeds runs the next few seeds at once, and takes their results in their order.
func (s *search) trySeeds(ctx context.Context, n int) error {
	attempts, errs := make([]attempt, n), make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		c := s.base.withSeed(s.nextSeed())
		c.with = s.rareKinds(s.seeds+i, c.seed)
		if isReplayed := s.seeds == 0 && (s.isTogether() || len(s.pkg.searches) == 1); isReplayed {
			c.shrunk = s.Shrunk
		}
		if s.drawsOrder() {
			c.shuffle = newShuffle()
		}
		wg.Go(func() { attempts[i], errs[i] = s.attempt(ctx, c, s.omitted) })
	}
	wg.Wait()
	for i, a := range attempts {
		if errs[i] != nil || s.isOver {
			return errs[i]
		}
		s.seeds++
		s.trials.Add(1)
		s.cpu += a.run.CPU
		if err := s.follow(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

// attempt runs the trial of a recipe, without some tests.
func (s *search) attempt(ctx context.Context, c recipe, omitted []string) (attempt, error) {
	a := attempt{recipe: c, omitted: slices.Clone(omitted)}
	var err error
	a.run, err = s.rerun(ctx, a, c.trial())
	a.recipe.with = a.usedRare()
	return a, err
}

// rerun runs a trial of the same tests as an attempt.
func (s *search) rerun(ctx context.Context, a attempt, t sim.PlainTrial) (sim.PlainRun, error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	coverDir := s.pkg.coverDir
	if s.runs.Add(1) > sim.MaxCovered {
		coverDir = ""
	}
	run, err := s.simulatorOf(s.pkg, a.whole(), coverDir).RunPlain(ctx, t)
	if err != nil {
		return run, err
	}
	s.pkg.inputs.add(run.Inputs)
	// What no test is to blame for belongs to the only one.
	if run.Stop != nil {
		run.Stop.Test = cmp.Or(run.Stop.Test, a.recipe.top)
	}
	for i, f := range run.Failures {
		run.Failures[i].Test = cmp.Or(f.Test, a.recipe.top)
	}
	return run, nil
}

// follow takes the result of a seed. If something has kept tests from running to their end, and is no reason to end the search, it
// runs the seed again without that.
func (s *search) follow(ctx context.Context, a attempt) error {
	for {
		again, err := s.observe(ctx, a)
		if err != nil || again == nil || s.isOver {
			return err
		}
		if a, err = s.attempt(ctx, again.recipe, again.omitted); err != nil {
			return err
		}
		if s.mayBeConstant() { // otherwise a few limits would cost a test its seeds
			s.cpu += a.run.CPU
		}
	}
}

// observe takes the result of a trial, and returns the one that has to follow it, or nil.
func (s *search) observe(ctx context.Context, a attempt) (again *attempt, err error) {
	if s.isTogether() {
		a = withoutFalseHang(a)
		if again, isSpoiled := s.withoutOwnFailures(a); isSpoiled {
			return again, nil
		}
	}
	s.add(a)
	if !s.isTogether() {
		s.keep(a)
	} else if s.shown == nil && s.KeepLogs {
		s.shown = &a
	}
	s.noteLength(a)
	if err := s.noteFailures(ctx, a); err != nil {
		return nil, err
	}
	if stop := a.run.Stop; stop != nil {
		return s.noteStop(a, stop), nil
	}
	for _, f := range a.run.Failures {
		if c := s.caseOf(f); c != nil && c.excuse != nil && !slices.Contains(a.recipe.without, c.excuse.part) {
			return &attempt{recipe: a.recipe.lacking(c.excuse.part), omitted: a.omitted}, nil
		}
	}
	if n := len(a.run.Failures); n > 0 && a.run.Failures[n-1].IsFatal && s.canOmit(a.run.Failures[n-1].Test) {
		return s.omitting(a, a.run.Failures[n-1].Test), nil
	}
	s.isOver = s.isOver || a.run.Facts.Unvaried && !s.drawsOrder() || s.isAllRed(a)
	return nil, nil
}

// drawsOrder reports whether each trial has its tests in another order.
func (s *search) drawsOrder() bool { return s.isTogether() && s.Shuffle == "on" }

// isAllRed reports whether a trial that has run to its end has had only subtests that are red.
func (s *search) isAllRed(a attempt) bool {
	leaves := a.run.Log.Innermost(func(*transcript.Test) bool { return true })
	return a.run.Failures != nil && !s.Accept && !slices.ContainsFunc(leaves, func(t *transcript.Test) bool { return !s.record(t.Name).isRed() })
}

// canOmit reports whether trials can do without a test, and still have something to run.
func (s *search) canOmit(name string) bool { return name != "" && name != s.base.top }

// omitting returns the trial of the same seed without some more tests. If that would not help, it leaves all to real Go, and
// returns nil.
func (s *search) omitting(a attempt, names ...string) *attempt {
	if len(a.omitted) >= maxOmitted+len(s.tests)/2 || slices.ContainsFunc(names, func(name string) bool { return slices.Contains(a.omitted, name) }) {
		s.record(s.base.top).stop, s.isOver = &limit{text: "too many of its parts cannot run to their end", recipe: a.whole()}, true
		return nil
	}
	for _, name := range names {
		if s.record(name).isRed() && !slices.Contains(s.omitted, name) {
			s.omitted = append(s.omitted, name)
		}
	}
	return &attempt{recipe: a.recipe, omitted: slices.Concat(a.omitted, names)}
}

// noteStop records a limit that has ended a trial, and returns the trial that has to follow, or nil.
func (s *search) noteStop(a attempt, stop *sim.Stop) *attempt {
	name := stop.Test
	var again *attempt
	if s.canOmit(name) && !s.isTogether() {
		again = s.omitting(a, name)
	}
	if again == nil {
		name, s.isOver = s.base.top, s.isOver || !s.mayShowMore(a, stop)
	} else if !slices.Contains(s.omitted, name) {
		s.omitted = append(s.omitted, name)
	}
	if r := s.record(name); r.stop == nil || name != stop.Test {
		r.stop, r.needsNodes = &limit{stop.Text, stop.Details, a.whole()}, stop.NeedsNodes
	}
	return again
}

// mayShowMore reports whether other seeds can still show a flake in what comes before a limit, and are quick to get there.
func (s *search) mayShowMore(a attempt, stop *sim.Stop) bool {
	isOwn := stop.Test == s.base.top && !s.isTogether() && !stop.NeedsNodes
	isCheap := a.run.CPU < usualCost/seeds.PlainTrials
	if !isOwn || !isCheap || a.run.Facts.Unvaried {
		return false
	}
	noneGetsFurther := s.For > 0 && s.seeds >= constantSeeds && s.shown.run.Stop != nil // so the time is better spent on real Go
	return !noneGetsFurther
}

// keep remembers what the output needs of a trial.
func (s *search) keep(a attempt) {
	rank := func(a *attempt) int {
		log := a.run.Log.Find(s.base.top)
		switch {
		case log == nil || a.run.Stop != nil:
			return 0
		case a.run.Failures != nil:
			return 1
		case log.Verdict == transcript.Skip:
			return 2
		}
		return 3
	}
	if s.shown == nil || rank(&a) > rank(s.shown) {
		s.shown = &a
	}
	if f := a.run.Facts; len(s.details) < seeds.PlainTrials && a.run.Failures == nil && a.run.Stop == nil {
		s.details = append(s.details, output.Trial(fmt.Sprint("-seed=", a.recipe.seed), f))
	}
	for _, found := range a.run.Facts.Stuck {
		if !s.Leaks && !slices.ContainsFunc(s.stuck, found.Resembles) {
			s.stuck = append(s.stuck, found)
			key := fmt.Sprint(found.Kind, found.Function, found.Place)
			s.test.Stuck = append(s.test.Stuck, Stuck{Text: output.Stuck(found), Replay: s.command(s.pkg, a.whole()), Key: key})
		}
	}
}
