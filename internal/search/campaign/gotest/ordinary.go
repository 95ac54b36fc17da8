package gotest

import (
	"context"
	"errors"
	"math"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/prebuilt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/requirement"
)

// This file simulates a test that does not call explore.Run. Each seed is a trial without steps, whose body is the whole test.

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
	s, err := o.subject(t)
	if err != nil {
		placeless{t}.Errorf("%v", err)
		return true
	}
	if s.isSwitchedOff() {
		return false
	}
	s.useVariables()
	if interrupted.Load() {
		s.t.Skip("explore: interrupted")
	}
	r, first, err := s.beginOrdinary(o.planned.Requirement)
	if err != nil {
		return !s.runsOnReal(err)
	}
	if run := first.Ordinary; run != nil && run.IsSearch {
		return false
	} else if run != nil && run.Transcript.IsParallel && s.settings.search == 0 { // a search has all cores to itself
		t.Parallel()
	}
	r.runSeeds(t)
	return true
}

func (o ordinaryTest) subject(t *testing.T) (subject, error) {
	pc := reflect.ValueOf(o.function).Pointer()
	file, _ := runtime.FuncForPC(pc).FileLine(pc)
	if err := theSession.Outdated(t.Name(), file); err != nil {
		return subject{}, err
	}
	settings, err := readSettings()
	s := subject{t: placeless{t}, id: scope.Identify(t), settings: settings, ordinary: true}
	if o.planned.Simulated { // otherwise it is a package's default, and meant for searches
		s.word = simulation.WordOf(o.planned.Requirement)
	}
	return s, err
}

// beginOrdinary builds the simulation, and runs the first seed. Only that shows whether the test is parallel, is a search, or needs something
// that the simulation lacks.
func (s subject) beginOrdinary(needs requirement.Requirement) (r *run, first trial.Result, err error) {
	if needs.Shared && s.mayGiveUp() {
		return nil, first, sim.Unavailable{Err: errors.New("it shares its cluster with other tests")}
	}
	simulator, err := s.buildSimulator()
	if err != nil {
		return nil, first, err
	}
	b := s.simulatedBackend(simulator, campaign.Backend{Run: simulator.RunReal, Parallel: 1})
	if whole := b.Run; s.settings.shrunk != nil {
		b.Run = func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
			if !spec.Replay && spec.Plan.Seed == s.settings.seed {
				spec.Shrunk = s.settings.shrunk
			}
			return whole(ctx, spec, enter)
		}
	}
	r = s.newRun(b, corpus.Corpus{})
	first, err = r.probe()
	return r, first, err
}

// runsOnReal acts on the error of beginOrdinary.
func (s subject) runsOnReal(err error) bool {
	listing, err := s.fallBack(err)
	if err != nil {
		s.t.Errorf("dist: %v", err)
		return false
	}
	s.t.Cleanup(func() {
		if _, isSearch := searched.Load(s.id.Top); !isSearch { // which has a fallback of its own
			s.list(listing)
		}
	})
	return true
}

// runSeeds runs the seeds, and acts out their failure, or else their first pass.
func (r *run) runSeeds(t *testing.T) {
	ctx, stop := r.beginSearch()
	defer stop()
	result := r.search(ctx)
	if r.settings.seed == 0 && missesAll(result) {
		result = r.campaign.Search(ctx, 0, result.Tally.Trials()+idleSeeds)
	}
	if end := result.Tally.End; end != nil {
		if err := r.limitIn(end.Result); err != nil && r.runsOnReal(err) {
			r.playReal(ctx, t)
			return
		}
	}
	if err := fakedIn(result); err != nil && r.whyNotReal() == "" { // the seeds have passed, and real processes have the last word
		r.list(simulation.Listing(t.Name(), inert.Line(err.Error())))
		r.playReal(ctx, t)
		return
	}
	t.Attr(simulation.Attribute, "true")
	if result.Failure != nil {
		play(t, result.Failure.Trial)
	} else if result.Shown != nil && result.Verdict != judge.Unusable {
		play(t, *result.Shown)
	}
	r.report(r.t, result)
	r.debug(ctx, r.t, result)
	if missesAll(result) && result.Tally.Trials() > idleSeeds {
		account.Settle(r.t, owed.Idle.Unmet("", owed.Always, "no fault hit anything with any of "+plural.Of(result.Tally.Trials(), "seed")))
	}
	if result.Skips() {
		if result.Shown.Ordinary.SelectsNothing {
			t.Run("", func(*testing.T) {}) // a test whose subtests are all left out does not count as run, so go test warns
		}
		t.SkipNow()
	}
	account.Act(r.t, t.Name(), result.Account)
}

// idleSeeds is how many more seeds a test gets whose faults have hit nothing.
const idleSeeds = 20

// missesAll reports whether each seed was skipped, and the first for faults that have hit nothing.
func missesAll(r campaign.Result) bool {
	if r.Verdict != judge.Skipped || r.Shown == nil {
		return false
	}
	summary := leaselog.Parse(r.Shown.Ordinary.Summary)
	return summary.Gaps != nil && summary.Idle != nil
}

// fakedIn returns an error if a test has passed, but has asked for something that a simulation fakes.
func fakedIn(r campaign.Result) error {
	for _, o := range r.Passes {
		if faked := o.Simulation.Faked; r.Verdict == judge.Passed && faked != nil {
			return errors.New("a simulation fakes " + strings.Join(faked, "; "))
		}
	}
	return nil
}

// playReal runs the test on real processes, after a later seed has met a limit. That needs another process, since t may be parallel
// by now, and its function would say so again.
func (r *run) playReal(ctx context.Context, t *testing.T) {
	real := r.simulator.RunReal(ctx, trial.Spec{Plan: faultplan.Plan{Seed: r.seed}, Limit: math.MaxInt64}, nil)
	if real.Failures != nil {
		t.Fail()
	}
	if log := real.Ordinary.Transcript; log.HasBegun {
		playSubtest(t, log)
	} else {
		r.t.Errorf("dist: run the test on real processes: %s", real.Failures[0].Text)
	}
}
