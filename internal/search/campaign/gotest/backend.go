//go:build !distsim

package gotest

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/requirement"
)

// This file decides whether trials are simulated.

// wantsSimulation reports whether a search asks for simulation, by its directive or by the environment.
func (s subject) wantsSimulation() bool {
	return s.word != simulation.NoWord || s.settings.simulate.SelectsSearches()
}

// chooseBackend begins the campaign of a search: in a simulation if the test asks for one and can have it.
func (s subject) chooseBackend(trials harness.Test, plans corpus.Corpus) (*run, error) {
	real := campaign.Backend{Run: trials.Run, Parallel: s.settings.parallel, Adaptive: s.settings.adaptive, Overloaded: load.Overloaded}
	if !s.wantsSimulation() || s.isSwitchedOff() {
		return s.newRun(real, plans), nil
	}
	s.deferToCommand()
	r, err := s.simulateSearch(real, plans)
	if err != nil {
		listing, err := s.fallBack(err)
		if err == nil {
			s.list(listing)
		}
		return s.newRun(real, plans), err
	}
	s.t.Attr(simulation.Attribute, simulation.Simulated)
	theSession.Report.Simulated(s.t.Name(), leaselog.Report{})
	return r, nil
}

func (s subject) simulateSearch(real campaign.Backend, plans corpus.Corpus) (*run, error) {
	simulator, err := s.buildSimulator()
	if err != nil {
		return nil, err
	}
	r := s.newRun(s.simulatedBackend(simulator, real), plans)
	if s.mayGiveUp() {
		err = r.probe()
	}
	return r, err
}

// mayGiveUp reports whether the test is simulated only because all are.
func (s subject) mayGiveUp() bool {
	return s.word == simulation.NoWord && s.settings.simulate.Fallback(s.word) == simulation.Run
}

// probe runs the first seed. It returns a sim.Unavailable if that needs something that the simulation lacks.
func (r *run) probe() error {
	ctx, cancel := beforeTimeout(r.t)
	defer cancel()
	if limit := r.campaign.Probe(ctx).Unsupported; limit != nil {
		return sim.Unavailable{Err: errors.New(limit.Line())}
	}
	return nil
}

// isSwitchedOff reports whether the user wants real processes. It skips a test that must not run on them.
func (s subject) isSwitchedOff() bool {
	isOff := s.settings.simulate == simulation.Off
	if isOff && s.needsSimulation() {
		s.skipUnsimulated(simulation.Env + " is off")
	}
	return isOff
}

// needsSimulation reports whether the test is skipped without one. A test with embedded nodes that is no search runs until its first fault.
func (s subject) needsSimulation() bool {
	return s.word == simulation.Only || s.word == simulation.Embedded && s.isSearch
}

// whyNotReal says why the test's faults cannot be injected on real processes, or returns "".
func (s subject) whyNotReal() string {
	switch s.word {
	case simulation.Only:
		return "the test has simulate=only"
	case simulation.Embedded:
		return "the test has embedded nodes"
	}
	return ""
}

func (s subject) skipUnsimulated(reason string) {
	reason = s.whyNotReal() + ", but " + reason
	scope.Skipped(s.t.Name(), reason)
	s.t.Skip("dist: " + inert.Text(reason))
}

// fallBack acts on the error of a simulation that could not begin. If the test is to run on real processes, it returns the line that
// says so.
func (s subject) fallBack(err error) (listing string, _ error) {
	if !errors.As(err, new(sim.Unavailable)) {
		return "", err
	}
	switch mode := s.settings.simulate; {
	case mode.Fallback(s.word) == simulation.Fail:
		return "", fmt.Errorf("%s=%s, but %w", simulation.Env, mode, err)
	case s.needsSimulation():
		s.skipUnsimulated(err.Error())
	}
	return simulation.Listing(s.t.Name(), inert.Line(err.Error())), nil
}

// list shows a line of fallBack, and passes it on to distkit test.
func (s subject) list(listing string) {
	s.t.Helper()
	account.Show(s.t, listing)
	scope.NotCovered(s.t.Name(), []string{listing})
}

// buildSimulator builds the simulation of a search.
func (s subject) buildSimulator() (*sim.Simulator, error) {
	planned := scope.Planned(s.id.Top)
	c, err := loadConfig(planned)
	if err != nil {
		return nil, err
	}
	ctx, cancel := beforeTimeout(s.t)
	defer cancel()
	defer s.showBuilds()()
	return ownPackage().NewSearch(ctx, sim.Test{
		ID: s.id, Only: s.whyNotReal() != "", Config: c, Date: c.Simulation.Date, Programs: needs.Programs(planned), IsEmbedded: needs.Embeds(planned),
		Twice: s.settings.simulate.IsTwice(), Debug: s.settings.debug, Leaks: c.Simulation.Leaks,
		CoverDir: theSession.CoverDir, ProgramCoverDir: theSession.ProgramCoverDir,
	})
}

// loadConfig returns the configuration of a test's nodes.
func loadConfig(planned requirement.Requirement) (*config.Config, error) {
	return config.Load(scope.ConfigDir, config.Presets(needs.Programs(planned)...))
}

// simulatedBackend returns the backend of a simulator. real runs the same trials on real processes.
func (s subject) simulatedBackend(simulator *sim.Simulator, real campaign.Backend) campaign.Backend {
	b := campaign.Backend{Run: simulator.Run, Parallel: s.settings.parallel, Simulator: simulator, Real: &real}
	if s.settings.For == 0 { // each trial learns from those before it, so their order has to be fixed
		b.Parallel = 1
	} else if s.settings.adaptive {
		b.Parallel = runtime.GOMAXPROCS(0)
	}
	if why := s.whyNotReal(); why != "" {
		b.Real, b.NoComparison = nil, why
	} else if s.settings.debug {
		b.NoComparison = "each try would wait for a debugger"
	}
	return b
}
