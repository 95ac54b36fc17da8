package explore

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/account"
	"github.com/distkit/dist/internal/session/recording/summary"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
)

// This file decides whether trials are simulated.

// guest is nil outside a simulation.
var guest interface {
	Install(simulation.Session) error
	Run(harness.Test) // replaces Run
	BeginSweep()
}

// minSchedules is how many tries a saved plan gets at least. After an edit, its own schedule is no likelier to fail than any.
const minSchedules = 20

// simulate switches the search to simulated trials, if the test asks for them.
func (e *exploration) simulate() error {
	if !e.harness.Simulable || e.isSwitchedOff() {
		return nil
	}
	onReal, parallel := e.searcher, e.settings.parallel
	err := e.startSimulator()
	if err == nil && e.mayGiveUp() {
		var first trial.Result
		first, err = e.probe()
		search.Outcome{Result: first}.Discard()
	}
	if err != nil {
		e.searcher, e.settings.parallel = onReal, parallel
		return e.fallBack(err)
	}
	e.real = onReal
	theSession.Report.Simulated(e.test.Name(), summary.Report{})
	return nil
}

// mayGiveUp reports whether the test is simulated only because all are.
func (e *exploration) mayGiveUp() bool {
	return e.settings.simulate.Fallback(e.word) == simulation.RunAndList
}

// probe runs the first seed. The error is for a test that may give up, and needs something that the simulation lacks.
func (e *exploration) probe() (trial.Result, error) {
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	spec, _ := search.NewRandom(e.settings.firstSeed()).Next()
	first := e.searcher.Runner(ctx, spec, func(trial.Phase) {})
	if first.Unsupported != "" && e.mayGiveUp() {
		return first, sim.Unavailable{Err: errors.New(excerpt.FirstLine(first.Unsupported))}
	}
	return first, nil
}

// isSwitchedOff reports whether the user wants real processes. It skips a test that must not run on them.
func (e *exploration) isSwitchedOff() bool {
	isOff := e.settings.simulate == simulation.Off
	if isOff && e.word == simulation.Only {
		e.skipUnsimulated(simulation.Env + " is off")
	}
	return isOff
}

func (e *exploration) skipUnsimulated(reason string) {
	reason = "the test has simulate=only, but " + reason
	scope.Skipped(e.test.Name(), reason)
	e.test.Skip("dist: " + inert.Text(reason))
}

// fallBack acts on an error of startSimulator. It returns nil if the test is to run on real processes; reportGaps then says so.
func (e *exploration) fallBack(err error) error {
	if !errors.As(err, new(sim.Unavailable)) {
		return err
	}
	switch mode := e.settings.simulate; mode.Fallback(e.word) {
	case simulation.Fail:
		return fmt.Errorf("%s=%s, but %w", simulation.Env, mode, err)
	case simulation.SkipWithGap:
		account.Report(e.test, owed.List{owed.Simulation.Unmet("", "it was skipped: "+err.Error())})
		e.skipUnsimulated(err.Error())
	case simulation.RunWithGap:
		e.owed = e.owed.With(owed.Simulation.Unmet("", "it ran on real processes: "+err.Error()))
	case simulation.RunAndList:
		e.listing = simulation.Listing(e.test.Name(), inert.Line(err.Error()))
	}
	return nil
}

// reportGaps reports what the test has not covered. Each subtest has judged its required items.
func (e *exploration) reportGaps() {
	e.test.Helper()
	if e.listing != "" {
		account.Show(e.test, e.listing)
		scope.NotCovered(e.test.Name(), []string{e.listing})
	}
	account.Report(e.test, e.owed.Optional())
}

// startSimulator builds the simulation, and has the searcher use it.
func (e *exploration) startSimulator() error {
	planned := scope.Planned(e.id.Top)
	c, err := config.Load(scope.ConfigDir, config.Presets(planned.Programs()...))
	if err != nil {
		return err
	}
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	s, err := sim.New(ctx, sim.Test{
		ID: e.id, Ordinary: e.isOrdinary, Package: packagePath(), Config: c, Programs: planned.Programs(),
		Twice: e.settings.simulate.IsTwice(), Debug: e.settings.debug, Progress: e.live(e.test),
		CoverDir: theSession.CoverDir, ProgramCoverDir: theSession.ProgramCoverDir,
	})
	if err != nil {
		return err
	}
	inputs.Uncache() // the cache cannot see what a simulation reads
	if e.settings.adaptive {
		e.settings.parallel = runtime.GOMAXPROCS(0)
	}
	if e.settings.search == 0 { // each trial learns from those before it, so their order has to be fixed
		e.settings.parallel = 1
	}
	e.simulator = s
	e.searcher = &search.Searcher{Runner: e.observed(s.Run), Parallel: e.settings.parallel}
	return nil
}

func (e *exploration) isSimulated() bool { return e.real != nil }

// realSearcher returns a Searcher of real processes, with the failures that are known by now.
func (e *exploration) realSearcher() *search.Searcher {
	s := cmp.Or(e.real, e.searcher)
	s.Known = e.searcher.Known
	return s
}
