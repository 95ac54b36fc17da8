package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/requirement"
)

// This file lets a test binary simulate its own tests, with the search that Run gives to each.

// A Runner simulates tests of this process. It runs at most Options.Parallel trials at once.
type Runner struct {
	run      *run
	built    *sim.Package
	session  simulation.Session
	searches line
}

// NewRunner returns a Runner for the package of this process. Call Close after the last test.
func NewRunner(o Options, own *sim.Package, s simulation.Session) *Runner {
	o.Count, o.KeepLogs = 1, true
	r := newRun(o)
	r.began = time.Now()
	r.onReal = r.inOwnBinary
	return &Runner{r, own, s, line{slots: r.searchSlots}}
}

// Close ends the idle processes of trials.
func (x *Runner) Close() { x.run.servers.Close() }

// Parallel returns how many trials may run at once.
func (x *Runner) Parallel() int { return x.run.Parallel }

// Enqueue returns the function that simulates a test with nodes, in a repetition of -count that is numbered from 0. It has to be
// called, and waits until the tests before it have begun. If its context ends, the result has what has been found until then. The error
// is an infrastructure error, or that of sim.Simulator.Build.
func (x *Runner) Enqueue(planned requirement.Test, c *config.Config, repetition int) func(context.Context) (*Test, error) {
	enter := x.searches.join()
	return func(ctx context.Context) (*Test, error) {
		defer enter()()
		return x.simulate(ctx, planned, c, repetition)
	}
}

func (x *Runner) simulate(ctx context.Context, planned requirement.Test, c *config.Config, repetition int) (*Test, error) {
	r := x.run
	planned.Simulated = true // DIST_SIMULATE=all may have selected it
	p := &Package{
		Path: x.built.Path, Dir: x.built.Dir, built: x.built, known: r.known[x.built.Path], ended: make(chan struct{}), repetition: repetition,
		plan: simulation.Plan{Tests: []requirement.Test{planned}}, config: c, coverDir: x.session.CoverDir, programCoverDir: x.session.ProgramCoverDir,
	}
	p.begin()
	t := p.addTest(planned.Name)
	s := r.newSearch(p, t)
	p.searches = []*search{s}
	if err := r.simulatorOf(p, s.base).Build(ctx); err != nil {
		return nil, err
	}
	var until time.Time
	if r.For > 0 {
		until = time.Now().Add(r.For)
		if deadline, ok := ctx.Deadline(); ok && deadline.Before(until) { // a trial that is cut off would look like a hang
			until = deadline.Add(-time.Until(deadline) / 4)
			r.Progress(fmt.Sprintf("-timeout leaves only %v: add -timeout=0 to search longer", max(time.Until(until), 0).Round(time.Second)))
		}
		r.tests.Store(1)
		r.judged.Store(1)
		defer r.showProgress(ctx)()
	}
	err := s.advance(ctx, s.firstSeeds(), until)
	s.conclude()
	r.decide(p)
	err = cmp.Or(err, s.explainRest(ctx))
	r.end(ctx, p)
	t.Diverged = p.Diverged
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return t, err
}

// MoreCommand returns the command that tries new seeds on a test, for some time.
func (x *Runner) MoreCommand(test, length string) rerun.Command {
	r := x.run
	c := r.Command
	c.Pattern, _ = r.Selection.Only(test)
	if skip := r.Selection.SkipIn(test); skip != "" {
		c.Flags = append(slices.Clip(c.Flags), "-skip="+skip)
	}
	return setting.Known.Add(addVariations(c, r.With, r.Without), r.KnownFile).With(setting.For.Variable, length)
}

// Limit returns a part of the test that has met a limit of the simulation, or nil.
func (t *Test) Limit() *Part {
	if i := slices.IndexFunc(t.Parts, func(part *Part) bool { return part.Evidence.Limit != "" }); i >= 0 {
		return t.Parts[i]
	}
	return nil
}

// Decisive returns the trial that stands for the test, and its first failure that counts. That has no text if there is none.
func (t *Test) Decisive() (trial.Result, trial.Failure) {
	for _, f := range t.failures() {
		if f.isShown() {
			return f.trial.Result, f.Failure
		}
	}
	return t.Shown, trial.Failure{}
}
