//go:build !distsim

package gotest

import (
	"context"
	"errors"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/prebuilt"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/requirement"
)

// This file hands a test function to package suite, and decides whether the function itself has to run after all.

// A standIn replaces a top-level test that is selected for simulation. That may yet turn out to be a search.
type standIn struct {
	planned  requirement.Test
	function func(*testing.T)
	isLate   bool // the function has run on real Go, up to a fault
}

// run stands in for the test's function.
func (o standIn) run(t *testing.T) {
	simulation.Decide(t.Name())
	if isForDistkitSearch := os.Getenv(shard.EnvList) != "" || prebuilt.InUse(); isForDistkitSearch || !o.simulate(t) {
		endStreak()
		hasFallenBack = true
		o.function(t)
	}
}

// runUntilFault stands in for a test with embedded nodes in which distgen has seen no fault. It runs the function on real Go, and
// simulates the test only if a fault comes nevertheless.
func (o standIn) runUntilFault(t *testing.T) {
	const unseen, remedy = "dist: the test injects a fault that distgen did not detect", "add the word simulate to the test's directive"
	t.Cleanup(simulation.WatchForFaults(t.Name()))
	t.Cleanup(func() {
		if simulation.IsAbandoned(t.Name()) && !o.isLate { // the test has failed without its fault, or that came in a parallel subtest
			placeless{t}.Errorf("%s, too late for a simulation: %s", unseen, remedy)
		}
	})
	o.callUntilStop(t)
	if !simulation.IsAbandoned(t.Name()) || t.Failed() {
		return
	}
	placeless{t}.Logf("%s, so the test runs again in a simulation\nto simulate it from the start, %s", unseen, remedy)
	o.planned.Simulated, o.isLate = true, true
	if !o.simulate(t) {
		placeless{t}.Skip("dist: " + fault.ErrNotSimulated.Error())
	}
}

// callUntilStop calls the function. Unless a fault has come, it does not recover, so that a panic of the test looks as ever.
func (o standIn) callUntilStop(t *testing.T) {
	defer func() {
		if !simulation.IsAbandoned(t.Name()) {
			return
		}
		if value := recover(); value != nil && value != any(simulation.Stop{}) {
			panic(value)
		}
	}()
	o.function(t)
}

// simulate returns false if the test's own function has to run in this process.
func (o standIn) simulate(t *testing.T) (done bool) {
	settings, err := readSettings()
	s := subject{t: placeless{t}, id: scope.Identify(t), settings: settings, word: o.word()}
	if err = errors.Join(err, o.outdated()); err != nil {
		s.t.Errorf("%v", err)
		return true
	}
	if s.isSwitchedOff() || !o.planned.Simulated && isUnderCommand() {
		return false
	}
	s.useVariables()
	s.deferToCommand()
	if interrupted.Load() {
		s.t.Skip("explore: interrupted")
	}
	if o.planned.Requirement.Shared && s.mayGiveUp() {
		return !s.runsOnReal(sim.Unavailable{Err: errors.New(suite.SharesCluster)})
	}
	s.noteRepetition()
	result, runner, err := s.simulated(o)
	repetitions.Add(repetitionKey{test: t.Name()})
	if err == nil && result.IsSearch {
		return false
	}
	if err == nil {
		err = s.needsReal(result)
	}
	if err != nil {
		return !s.runsOnReal(err)
	}
	s.conclude(t, result, runner)
	return true
}

// word returns what the test's directive says. That of a package's default is meant for searches.
func (o standIn) word() simulation.Word {
	if !o.planned.Simulated {
		return simulation.NoWord
	}
	return simulation.WordOf(o.planned.Requirement)
}

// outdated returns a diagnosis if the test's directive differs from the bootstrap.
func (o standIn) outdated() error {
	pc := reflect.ValueOf(o.function).Pointer()
	file, _ := runtime.FuncForPC(pc).FileLine(pc)
	return theSession.Outdated(o.planned.Name, file)
}

// mayRunAhead reports whether the test is going to be simulated when its turn comes.
func (o standIn) mayRunAhead() bool { return !o.planned.Requirement.Shared && o.outdated() == nil }

// needsReal returns the reason if real processes have the last word on a test that no trial has failed.
func (s subject) needsReal(result *suite.Test) error {
	_, failure := result.Decisive()
	switch limit := result.Limit(); {
	case failure.Text != "":
	case limit != nil && s.mayGiveUp() && (limit.Limit == nil || !limit.Limit.IsCutOff):
		return sim.Unavailable{Err: errors.New(limit.Evidence.Limit)}
	case limit == nil && result.Faked != nil && s.whyNotReal() == "":
		return faked{errors.New("a simulation fakes " + strings.Join(result.Faked, "; "))}
	}
	return nil
}

// faked is the error for a test that has passed its trials, but has measured something that they fake. It may always fall back.
type faked struct{ error }

// runsOnReal acts on the error of a test that the simulation has given no verdict.
func (s subject) runsOnReal(err error) bool {
	if errors.As(err, new(faked)) {
		s.list(simulation.Listing(s.t.Name(), inert.Line(err.Error())))
		return true
	}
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

// options returns those for the simulated tests of this process.
func (s subject) options() (o suite.Options, err error) {
	o = suite.Options{
		Values: s.settings.Values, Selection: sim.Selection{Run: testflag.Value("run"), Skip: testflag.Value("skip")},
		Args: testflag.Given(func(name string) bool { return sim.IsForTrial(name) || isForSubtests(name) }),
		Mode: s.settings.simulate, Debug: s.settings.debug, Verbose: testing.Verbose(),
		Dir: workdir.Start(), Env: rerun.Env(), Command: s.withMode(rerun.Test("")), Distkit: rerun.Distkit(), Progress: func(string) {},
	}
	o.Command.Select = testflag.Given(isForSubtests)
	for _, name := range []string{"DIST_STRICT", "TZ"} { // a gap may be the failure
		if value := os.Getenv(name); value != "" {
			o.Command = o.Command.With(name, value)
		}
	}
	if o.Debug {
		o.Progress = session.Tell
	} else if o.For > 0 { // then no other test runs meanwhile
		inputs.Uncache()
		o.Progress = func(line string) { s.live(s.t, line) }
	}
	if o.KnownFile != "" {
		name := known.InModule(o.Dir, o.KnownFile)
		inputs.Touch(name)
		o.Known, err = known.Read(name)
	}
	return o, err
}

// isForSubtests accepts the flags for subtests and specs, which are a part of a trial of test functions.
func isForSubtests(name string) bool {
	return strings.HasPrefix(name, "ginkgo.") || slices.Contains([]string{"test.parallel", "test.fullpath"}, name)
}

// streakContext returns a context that outlasts the test. It ends shortly before -timeout, and under DIST_EXPLORE with Ctrl-C.
func (s subject) streakContext() (context.Context, context.CancelFunc) {
	ctx, cancel := withTimeLeft(context.Background(), s.t)
	if s.settings.For == 0 {
		return ctx, cancel
	}
	ctx, release := untilInterrupt(ctx)
	return ctx, func() {
		release()
		cancel()
	}
}
