package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// This file decides whether trials are simulated, and compares their failures with real processes.

// runSimulated replaces Run inside a simulation, and is nil elsewhere.
var runSimulated func(harness.Test)

const (
	// plainSeeds is the number of simulated trials of a plain go test. Together they cost about as much as a real one.
	plainSeeds = 5
	// minSchedules is how many tries a saved plan gets at least. After an edit, its own schedule is no likelier to fail than any.
	minSchedules = 20

	realTries = 5
	realTime  = time.Minute // after which no more of them start
)

// simulate switches the search to simulated trials, if the test asks for them. If only its directive does and they are
// unavailable, that is a gap.
func (e *exploration) simulate() error {
	mode, planned := e.settings.simulate, scope.Planned(e.id.Top)
	if mode == "off" || mode == "" && !planned.Simulate {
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

// confirm tries the plan of a simulated failure on real processes, and notes how often it fails there.
func (e *exploration) confirm(ctx context.Context, f *discovery, say func(string, ...any)) {
	if f.failure.Fingerprint == "" || ctx.Err() != nil || e.settings.debug { // each real trial would wait for a debugger
		return
	}
	say("trying the plan on real processes")
	began, started, runs, failures, others, obstacle := time.Now(), 0, 0, 0, 0, "there was no time"
	e.realSearcher().Each(ctx, false, func() (trial.Spec, bool) {
		started++
		return trial.Spec{Plan: f.plan, Replay: true, Discard: true}, started <= realTries && time.Since(began) < realTime
	}, func(_ trial.Spec, o search.Outcome) bool {
		switch {
		case o.Verdict == judge.Passed:
		case o.Verdict != judge.Failed:
			obstacle = excerpt.FirstLine(o.Failure.Text + o.Skipped)
			return o.Verdict == judge.Unknown
		case o.Resembles(f.failure.Judgment):
			failures++
		default:
			others++
		}
		runs++
		return true
	})
	f.onReal = fmt.Sprintf("on real processes it failed %d of %s", failures, plural.Of(runs, "time"))
	if runs == 0 {
		f.onReal = "not tried on real processes: " + obstacle
	} else if others > 0 {
		f.onReal += fmt.Sprintf(", and %s in another way", plural.Of(others, "time"))
	}
}
