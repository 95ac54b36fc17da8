package suite

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file tries seeds on one test, or on several together. Each error is an infrastructure error, or context.Canceled.

const (
	// usualSeeds is how many seeds a test gets under go test.
	usualSeeds = seeds.UsualTrials
	// idleSeeds is how many more it gets if its faults have hit nothing with those.
	idleSeeds = 20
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
	rules policy.Rules // those of the run, for this test
	pkg   *Package
	test  *Test       // Main, if the trials have several
	base  trialConfig // without a seed
	// alone has the failures that each of several tests has had in its own search, by test and by part. It is nil for a single test.
	alone map[string]map[string][]Failure
	// lengthAlone is the sum of the virtual times that those tests have taken there.
	lengthAlone time.Duration

	evidence
	cursor    cursor        // after the seeds that have run
	drawsRare bool          // every other seed gets rare variations, even without -with
	seeds     int           // that have run
	skipped   int           // how many of those have skipped the test
	cpu       time.Duration // of their trials
	spent     atomic.Int64  // the CPU time of all its trials, also those that explain a failure
	omissions int           // the parts that it has added to base.omit
	isOver    bool          // no seed could change the result
	isCostly  bool          // so it is not run together with other tests; set before the call of onCostly
	onCostly  func()

	// See disturbed.go.
	parked     *attempt      // nil unless the search waits for real Go
	waited     time.Duration // for that
	isUnparked bool

	// See seeds.go.
	efforts         facts.Efforts                   // the sum for the usual seeds
	isConcurrent    bool                            // in some trial
	allotted        int                             // seeds; 0 for only those that advance is asked for
	cpuLimit        time.Duration                   // at which it forgoes the rest of those
	aims, timerAims []vary.Single                   // see aims.go
	longestPass     time.Duration                   // of virtual time
	services        [facts.NumServices]atomic.Int64 // how many trials have had each

	shown     *attempt // whose log is shown; nil before the first
	details   []string // a line for each of the first trials
	stuck     []stuckIn
	explained []string // the origins of the failures that have a table
}

func (r *run) newSearch(p *Package, t *Test) *search {
	s := &search{run: r, pkg: p, test: t, rules: r.rulesFor(t), drawsRare: r.For > 0, onCostly: func() {}}
	s.cursor.source = r.seedSource(p.repetition)
	s.base = trialConfig{Selection: r.Selection, omit: r.Omit, without: r.Without, before: p.before}
	if t.Name != "" {
		s.base = r.only(s.base, t.Name)
	}
	return s
}

// firstSeeds returns how many seeds the search gets before any time of -for.
func (s *search) firstSeeds() int {
	switch count := max(s.Count, 1); {
	case s.Seed != 0, s.For > 0 && !s.test.MustSimulate:
		return 1
	case s.alone != nil:
		return count * togetherSeeds
	default:
		return count * usualSeeds
	}
}

// advance tries seeds until the search has had so many, and until some time.
func (s *search) advance(ctx context.Context, least int, until time.Time) error {
	s.pkg.begin()
	defer func(began time.Time) { s.test.Elapsed += time.Since(began) }(time.Now())
	wanted := func(running int) int {
		if time.Now().Before(until) {
			return math.MaxInt
		}
		if n := s.seedsWanted(least); n > 0 || s.For == 0 {
			return n
		}
		return running // the end of a slice wastes none
	}
	err := s.trySeeds(ctx, wanted)
	for err == nil && s.parked != nil && !s.awaitsReal(ctx, until) {
		if err = s.unpark(ctx); err == nil {
			err = s.trySeeds(ctx, wanted)
		}
	}
	s.test.IsSearched = s.test.IsSearched || s.isOver || err == nil && s.goesOn(ctx)
	s.test.isParked = s.parked != nil
	return err
}

// seedsWanted returns how many more seeds the search is likely to need, to have had so many and to know which of its failures are
// flakes.
func (s *search) seedsWanted(least int) int {
	if n := s.affordable(least) - s.seeds; n > 0 {
		return n
	}
	// A replay needs to know that only of a test that may depend on the others.
	isOnlyReplay := s.rules.IsReplay && (len(s.pkg.searches) == 1 || s.alone != nil || s.test.MustSimulate)
	missing := steadySeeds - (s.seeds - s.cursor.yielding) // only seeds of every kind tell whether a failure is a flake
	if !isOnlyReplay && s.isUndecided() && missing > 0 && (s.cpu < steadyCost || !s.isSteadyEnough()) {
		return missing
	}
	if s.Seed == 0 && s.missesAll() {
		return max(usualSeeds+idleSeeds-s.seeds, 0)
	}
	if s.seeds < s.allotted && s.cpu+s.cpu/time.Duration(s.seeds) < s.cpuLimit {
		return s.allotted - s.seeds
	}
	if s.seeds < least && s.For == 0 && s.failures == nil {
		s.test.Cost = s.cpu / time.Duration(s.seeds)
	}
	return 0
}

// affordable returns how many of some first seeds the search gets, going by their cost so far.
func (s *search) affordable(seeds int) int {
	const fewest = 2 // a calm one, and one that varies
	limit := usualCost * time.Duration(max(seeds/usualSeeds, 1))
	switch {
	case s.test.MustSimulate && s.failures == nil: // go test promises them all
		return seeds
	case s.seeds == 0, s.cpu >= limit:
		return min(seeds, fewest)
	}
	each := max(s.cpu/time.Duration(s.seeds), 1)
	return min(seeds, s.seeds+1+int((limit-s.cpu)/each))
}

// missesAll reports whether each seed has skipped the test, and the first for faults that have hit nothing.
func (s *search) missesAll() bool {
	own := s.tallies[s.test.Name]
	if own == nil || !own.onlySkips() || s.test.Name == "" {
		return false
	}
	summary := leaselog.Parse(own.skipped.Summary)
	return summary.Gaps != nil && summary.Idle != nil
}

// isUndecided reports whether further seeds could change the outcome of some failure.
func (s *search) isUndecided() bool {
	return slices.ContainsFunc(s.failures, func(f *Failure) bool { return f.Evidence.WantsSeeds() })
}

// isSteadyEnough reports whether the policy can do without further trials, for each failure that no trial has got past.
func (s *search) isSteadyEnough() bool {
	return !slices.ContainsFunc(s.failures, func(f *Failure) bool {
		isRedAnyway := s.rules.SteadyFails && f.Evidence.Known == policy.New
		return f.Evidence.WantsSeeds() && !f.Evidence.HasPassed && !f.Evidence.IsSteady() && !isRedAnyway
	})
}

// seekReplay tries more seeds, as -for would, on one of so many tests that have failed only on real Go.
func (s *search) seekReplay(ctx context.Context, tests int) error {
	s.drawsRare, s.isUnparked = true, true // the package's real tests have ended
	limit := s.cpu + replayCost/time.Duration(tests)
	return s.trySeeds(ctx, func(int) int {
		if s.cpu >= limit || s.failures != nil {
			return 0
		}
		return max(replaySeeds-s.seeds, 0)
	})
}

// take adds the trial of the next seed to the search.
func (s *search) take(ctx context.Context, t *attempt) (err error) {
	if t, err = s.confirm(ctx, t); err != nil || s.parks(t) {
		return err
	}
	s.seeds++
	s.trials.Add(1)
	if log := t.logOf(t.top); log != nil && log.Verdict == transcript.Skip {
		s.skipped++
	}
	s.cpu += t.CPU
	if t.Unsupported == nil && t.crash() == nil && t.hang() == nil {
		s.longestPass = max(s.longestPass, t.Simulation.Length, 1)
	}
	s.addEfforts(t.Efforts)
	s.isConcurrent = s.isConcurrent || !t.Simulation.Sequential
	if err := s.follow(ctx, t); err != nil {
		return err
	}
	if s.seeds == 1 && t.CPU > usualCost/2 && s.Count == 0 && s.For == 0 && s.Seed == 0 && s.failures == nil {
		s.isCostly = true
		s.onCostly()
	}
	if s.seeds == usualSeeds {
		s.allot()
		return s.survey(ctx)
	}
	return nil
}

// confirm runs a trial again in a new process, as its replay would be, if a restored one has shown anything new. So no verdict rests
// on restoring.
func (s *search) confirm(ctx context.Context, t *attempt) (*attempt, error) {
	if s.hangsAgain(t) != "" {
		return t, nil
	}
	if t.earlyHang() != nil {
		return s.proveHang(ctx, t)
	}
	if !t.Service.IsRestored() || !s.hasNewFailure(t) && (t.Unsupported == nil || t.Unsupported.IsCutOff) {
		return t, nil
	}
	spec := *t.Repeat
	spec.MayRestore, spec.HangsAt = false, 0
	return s.trySpec(ctx, t.trialConfig, spec)
}

// try runs the trial of a configuration in the cheapest way.
func (s *search) try(ctx context.Context, c trialConfig) (*attempt, error) {
	return s.trySpec(ctx, c, s.specOf(c))
}

// specOf returns the spec of a configuration, for a server if that pays.
func (s *search) specOf(c trialConfig) trial.Spec {
	spec := c.spec()
	spec.MayRestore = s.mayRestore(c.seed)
	return spec
}

// trySpec runs the spec of a configuration. The result has only those rare variations that it has had an occasion for. It may be called from
// any goroutine.
func (s *search) trySpec(ctx context.Context, c trialConfig, spec trial.Spec) (*attempt, error) {
	result, err := s.execute(ctx, c, spec)
	if odds := spec.Plan.Vary; c.shrunk == nil { // otherwise they serve the replay without -shrunk
		c.with = slices.DeleteFunc(slices.Clone(c.with), func(kind vary.Kind) bool { return odds[kind] == 0 || slices.Contains(result.Simulation.Unused, kind) })
	}
	return &attempt{trialConfig: c, Result: result}, err
}

// execute runs the tests of a configuration with some spec, once a core is free.
func (s *search) execute(ctx context.Context, c trialConfig, spec trial.Spec) (trial.Result, error) {
	simulator := s.simulatorOf(s.pkg, c)
	if err := simulator.Build(ctx); infra.IsMarked(err) { // without a core or a timeout; the trial reports any other error
		return trial.Result{}, err
	}
	defer s.takeSlot()()
	defer s.running.Begin(s.pkg.Path, cmp.Or(c.top, "the tests"))()
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	result, err := simulator.RunTests(ctx, spec)
	s.spent.Add(int64(result.CPU))
	s.services[result.Service].Add(1)
	// What no test is to blame for belongs to the only one.
	if result.Unsupported != nil {
		result.Unsupported.Test = cmp.Or(result.Unsupported.Test, c.top)
	}
	for i, f := range result.Failures {
		result.Failures[i].Test = cmp.Or(f.Test, c.top)
	}
	return result, err
}

// takeSlot waits until another trial may run.
func (r *run) takeSlot() (release func()) {
	r.slots <- struct{}{}
	return func() { <-r.slots }
}

// follow takes the result of a seed. If some parts have kept the others from their end, it runs the seed again without those.
func (s *search) follow(ctx context.Context, t *attempt) (err error) {
	for {
		blockers := s.spoilers(t)
		if blockers == nil {
			blockers = s.observe(t)
		}
		if err := s.explainNew(ctx); err != nil || blockers == nil || s.isOver {
			return err
		}
		again := t.omitting(blockers...)
		if len(again.omit) == len(t.omit) || s.omissions+len(again.omit)-len(s.base.omit) > maxOmitted+len(s.alone)/2 {
			t.Unsupported = &trial.Unsupported{Test: t.top, Text: "too many of its subtests cannot run to completion"}
			s.tally(t.top).stopped, s.isOver = t, true
			return nil
		}
		spec := s.specOf(again)
		spec.HangsAt = s.waitTimeout()
		if t, err = s.trySpec(ctx, again, spec); err == nil {
			t, err = s.confirm(ctx, t)
		}
		if err != nil || s.parks(t) {
			return err
		}
		if s.failures != nil { // otherwise a few limits would cost a test its seeds
			s.cpu += t.CPU
		}
	}
}

// observe adds a trial to the evidence, and returns the part that has ended it early, unless that is all that the trial runs.
func (s *search) observe(t *attempt) (blockers []string) {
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
	if t.Unsupported == nil {
		s.isOver = s.isOver || !s.isVaried || s.hasNothingToLearn(t) || s.keepsSkipping()
		return nil
	}
	own := s.tally(t.Unsupported.Test)
	own.stopped = cmp.Or(own.stopped, t)
	if t.Unsupported.Test == t.top {
		s.isOver = s.isOver || !s.mayShowMore(t)
		return nil
	}
	s.omit(t.Unsupported.Test)
	return []string{t.Unsupported.Test}
}

// omit leaves some parts out of all further seeds.
func (s *search) omit(names ...string) {
	before := len(s.base.omit)
	s.base = s.base.omitting(names...)
	s.omissions += len(s.base.omit) - before
}

// hasNothingToLearn reports whether further seeds could change nothing for the test of a trial itself, or for any of its innermost parts.
func (s *search) hasNothingToLearn(t *attempt) bool {
	isOpen := func(name string) bool {
		own := s.tally(name)
		return (!own.isRed() || s.Accept) && (own.failedTrials < steadySeeds || own.passes != nil)
	}
	leaves := t.Transcript.Innermost(func(*transcript.Test) bool { return true })
	return t.Failures != nil && !(isOpen(t.top) && slices.ContainsFunc(leaves, func(log *transcript.Test) bool { return isOpen(log.Name) }))
}

// keepsSkipping reports whether the test has skipped itself with so many seeds that it probably does not depend on them.
func (s *search) keepsSkipping() bool {
	enough := usualSeeds
	if s.For > 0 || s.Count > 1 { // the user has the time for a test that skips at random
		enough = steadySeeds
	}
	return s.seeds >= enough && s.alone == nil && s.tally(s.test.Name).onlySkips() && s.failures == nil && !s.missesAll()
}

// mayShowMore reports whether other seeds can still show a flake in what comes before a limit, and are quick to get there.
func (s *search) mayShowMore(t *attempt) bool {
	isCheap := t.CPU < usualCost/usualSeeds
	noneGetsFurther := s.For > 0 && s.seeds >= steadySeeds && s.shown.Unsupported != nil // so the time is better spent on real Go
	return t.top != "" && !t.Unsupported.IsSearch && !t.Unsupported.IsCutOff && isCheap && !t.Simulation.Unvaried && !noneGetsFurther
}
