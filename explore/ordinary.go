package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/account"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/prebuilt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
	"github.com/distkit/dist/requirement"
)

// This file simulates a test that does not call Run. Each seed is a trial without steps, whose body is the whole test.

// An ordinaryTest is a top-level test that is selected for simulation. It may yet turn out to be a search.
type ordinaryTest struct {
	planned  requirement.Test
	function func(*testing.T)
}

// run stands in for the test's function.
func (o ordinaryTest) run(t *testing.T) {
	simulation.Decide(t.Name())
	if isForDistkitSearch := os.Getenv(shard.EnvList) != "" || prebuilt.InUse(); isForDistkitSearch || !o.simulate(t) {
		o.function(t)
	}
}

// simulate returns false if the test's own function has to run in this process.
func (o ordinaryTest) simulate(t *testing.T) (done bool) {
	e, err := o.newExploration(t)
	if err != nil {
		placeless{t}.Errorf("%v", err)
		return true
	}
	if e.isSwitchedOff() {
		return false
	}
	if interrupted.Load() {
		e.test.Skip("explore: interrupted")
	}
	first, err := e.beginOrdinary(o.planned.Requirement)
	if err != nil {
		return !e.runsOnReal(err)
	}
	if run := first.Ordinary; run != nil && run.IsSearch {
		return false
	} else if run != nil && run.Transcript.IsParallel && e.settings.search == 0 { // a search has all cores to itself
		t.Parallel()
	}
	e.runSeeds(t, first)
	return true
}

func (o ordinaryTest) newExploration(t *testing.T) (*exploration, error) {
	pc := reflect.ValueOf(o.function).Pointer()
	file, _ := runtime.FuncForPC(pc).FileLine(pc)
	if err := theSession.Outdated(t.Name(), file); err != nil {
		return nil, err
	}
	s, err := readSettings()
	e := &exploration{settings: s, test: placeless{t}, id: scope.Identify(t), isOrdinary: true}
	if o.planned.Simulated { // otherwise it is a package's default, and meant for searches
		e.word = simulation.WordOf(o.planned.Requirement)
	}
	return e, err
}

// beginOrdinary builds the simulation, and runs the first seed. Only that shows whether the test is parallel, is a search, or needs something
// that the simulation lacks.
func (e *exploration) beginOrdinary(r requirement.Requirement) (trial.Result, error) {
	if r.Shared && e.mayGiveUp() {
		return trial.Result{}, sim.Unavailable{Err: errors.New("it shares its cluster with other tests")}
	}
	if err := e.startSimulator(); err != nil {
		return trial.Result{}, err
	}
	e.real = &search.Searcher{Runner: e.simulator.RunReal, Parallel: 1}
	return e.probe()
}

// runsOnReal acts on the error of beginOrdinary.
func (e *exploration) runsOnReal(err error) bool {
	if err := e.fallBack(err); err != nil {
		e.test.Errorf("dist: %v", err)
		return false
	}
	e.test.Cleanup(func() {
		if _, isSearch := searched.Load(e.id.Top); !isSearch { // which has a fallback of its own
			e.reportGaps()
		}
	})
	return true
}

// runSeeds runs the series that begins with a result, and acts out its failure, or else its first pass.
func (e *exploration) runSeeds(t *testing.T, first trial.Result) {
	ctx, cancel := beforeTimeout(t)
	defer cancel()
	ctx, r, say, stop := e.beginSearch(ctx, e.test)
	defer stop()
	seeds := &ordinarySeeds{Strategy: search.NewRandom(e.settings.firstSeed())}
	e.searcher.Runner = reusing(first, e.searcher.Runner)
	r.Elapsed = first.Took
	stopWatching := e.watch(r, say)
	e.searcher.Run(ctx, seeds, r)
	stopWatching()
	defer e.debug(ctx, e.test, r)

	verdict, reason := r.Verdict()
	if verdict == judge.Failed {
		play(t, *r.End)
		e.reportSeed(ctx, r)
		return
	}
	if verdict == judge.Unusable {
		reason = fmt.Sprintf("the test cannot be simulated with DIST_SEED=%d", r.End.Plan.Seed)
	} else if seeds.shown != nil {
		play(t, *seeds.shown)
	}
	if verdict == judge.Skipped {
		t.SkipNow()
	}
	conclude(e.test, r, verdict, reason, say, e.summarize(ctx, r)+seeds.fingerprints)
	account.Report(e.test, r.Items())
}

// reusing returns a Runner that has one trial's result already.
func reusing(r trial.Result, run trial.Runner) trial.Runner {
	return func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
		if !spec.Replay && spec.Plan.Seed == r.Plan.Seed {
			return r
		}
		return run(ctx, spec, enter)
	}
}

// ordinarySeeds is a Strategy that keeps what the output shows of the seeds that have not failed.
type ordinarySeeds struct {
	search.Strategy
	shown        *search.Outcome // the first pass, or else the first skip
	fingerprints string          // of the first few; each line begins with a newline
}

// Observe implements search.Strategy.
func (s *ordinarySeeds) Observe(_ trial.Spec, o search.Outcome) {
	if o.Verdict != judge.Passed && o.Verdict != judge.Skipped {
		return
	}
	if strings.Count(s.fingerprints, "\n") < search.PlainTrials {
		s.fingerprints += fmt.Sprintf("\nDIST_SEED=%d: %v of virtual time, fingerprint %s", o.Plan.Seed, o.Simulation.Length.Round(time.Millisecond), o.Simulation.Fingerprint)
	}
	if s.shown == nil || (s.shown.Verdict == judge.Skipped && o.Verdict == judge.Passed) {
		s.shown = &o
	} else {
		o.Discard()
	}
}

// reportSeed explains the failure that has ended a series. Its seed repeats it, so no plan is saved.
func (e *exploration) reportSeed(ctx context.Context, r *search.Tally) {
	failure := *r.End
	f := discovery{
		headline: fmt.Sprintf("the test fails with DIST_SEED=%d, after %s", failure.Plan.Seed, plural.Of(r.Trials(), "seed")),
		failure:  failure, plan: failure.Plan,
		command: fmt.Sprintf("DIST_SEED=%d %s", failure.Plan.Seed, e.command("")),
	}
	if strict := os.Getenv("DIST_STRICT"); strict != "" { // a gap may be the failure
		f.command = "DIST_STRICT=" + shellword.QuoteIfNeeded(strict) + " " + f.command
	}
	if !failure.IsCostlyHang() {
		e.explainSeed(ctx, &f)
	}
	e.report(ctx, e.test, f)
}

// explainSeed finds out whether the model may be to blame for a failure, and otherwise which variations it needs.
func (e *exploration) explainSeed(ctx context.Context, f *discovery) {
	if calm, always := e.suspectModel(ctx, e.test, f); always {
		calm.Discard()
		f.plan = calm.Plan
		return
	}
	if f.plan.Vary == nil || e.settings.shrink == 0 {
		return
	}
	began := time.Now()
	best := shrink.Variations(ctx, e.searcher, f.failure, e.settings.shrinkBudget(f.failure.Result), func(shrink.Result) {
		e.live(e.test)("DIST_SEED=%d fails; finding out what it needs: elapsed: %v", f.plan.Seed, time.Since(began).Round(time.Second))
	})
	f.plan, f.needs, f.yielded = best.Plan, best.Needs, best.Yielded
}

// searched is the set of top-level tests that have called Run.
var searched sync.Map
