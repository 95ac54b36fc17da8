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
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/inputs"
)

// This file decides whether trials are simulated.

// runSimulated replaces Run inside a simulation, and is nil elsewhere.
var runSimulated func(harness.Test)

const (
	// plainSeeds is the number of simulated trials of a plain go test. Together they cost about as much as a real one.
	plainSeeds = 5
	// minSchedules is how many tries a saved plan gets at least. After an edit, its own schedule is no likelier to fail than any.
	minSchedules = 20
)

// simulate switches the search to simulated trials, if the test asks for them. If only its directive does and they are
// unavailable, that is a gap.
func (e *exploration) simulate() error {
	mode, planned := e.settings.simulate, scope.Planned(e.id.Top)
	isUnasked := mode == "" && !planned.Simulate
	if mode == "off" || isUnasked {
		return nil
	}
	c, err := config.Load(scope.ConfigDir, config.Presets(planned.Programs()...))
	if err != nil {
		return err
	}
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	s, err := sim.New(ctx, sim.Test{
		ID: e.id, Package: packagePath(), Config: c, Programs: planned.Programs(), Twice: mode == "twice", Debug: e.settings.debug, Progress: e.live(e.test),
	})
	switch unavailable := errors.As(err, new(sim.Unavailable)); {
	case unavailable && mode == "":
		e.owed = e.owed.With(owed.Simulation.Unmet("", "the trials ran on real processes: "+err.Error()))
		return nil
	case unavailable:
		return fmt.Errorf("%s=%s, but %w", envSimulate, mode, err)
	case err != nil:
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
	e.real, e.searcher = e.searcher, &search.Searcher{Runner: e.observed(s.Run), Parallel: e.settings.parallel}
	return nil
}

func (e *exploration) isSimulated() bool { return e.real != nil }

// realSearcher returns a Searcher of real processes, with the failures that are known by now.
func (e *exploration) realSearcher() *search.Searcher {
	s := cmp.Or(e.real, e.searcher)
	s.Known = e.searcher.Known
	return s
}
