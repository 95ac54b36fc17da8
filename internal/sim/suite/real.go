package suite

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file gathers the evidence of real Go. Each error is an infrastructure error, or context.Canceled.

// awaitReal takes what the first go test says of a package, and runs its tests if that has not.
func (r *run) awaitReal(ctx context.Context, p *Package) (err error) {
	defer func() { p.IsCutOff = err != nil && !r.hasFailure.Load() }()
	var ran *transcript.Package
	if r.testsAllAtOnce() || r.needsVetting(p) {
		if ran, err = r.first.await(p.Path); err != nil {
			return err
		}
	}
	switch {
	case ran != nil && (ran.IsNotBuilt || r.testsAllAtOnce()):
		return r.runPastCrashes(ctx, p, &p.real, r.firstGoTest(goTestCommand{}), ran)
	case r.rules.RunsReal, r.Cover && !p.HasTests: // go test counts the statements of those too
		return r.runPastCrashes(ctx, p, &p.real, r.firstGoTest(goTestCommand{}), nil)
	}
	return nil
}

// runPastCrashes adds a run of a command to some evidence. ran is its result, if it has run already. As long as a known failure ends
// the process, it runs the command again without the parts that have it, since the tests after those may fail too.
func (r *run) runPastCrashes(ctx context.Context, p *Package, e *evidence, c goTestCommand, ran *transcript.Package) (err error) {
	for ; ; ran = nil {
		if c.skip = p.crashers; ran == nil {
			if ran, err = r.goTest(ctx, p, c); err != nil {
				return err
			}
		}
		t := r.addReal(p, e, ran)
		e.hasRunAll = c.run == nil && (ran.Verdict != transcript.Fail || ran.HasEnded && !r.stopsRealEarly())
		for _, f := range e.failures {
			if f.IsFatal && f.trial == t && r.accepts(f) && f.Test != "" && !slices.Contains(p.crashers, f.Test) {
				p.crashers = append(p.crashers, f.Test)
			}
		}
		if len(p.crashers) == len(c.skip) {
			return cmp.Or(r.retryFlakes(ctx, p, e, c), r.askMain(ctx, p, e, c, t))
		}
	}
}

// These bound the runs that show a failure on real Go to be steady. One that occurs in every other run survives ten once in a thousand.
// A package gets those beyond policy.SteadyTrials only within retryTime.
const (
	steadyRuns = 10
	retryTime  = 2 * time.Minute
)

// retryFlakes runs a command again, until each of its failures that is known as a flake has stayed away once, or has proved to be
// steady. Under -accept it does that for new failures, so that their entries say which they are.
func (r *run) retryFlakes(ctx context.Context, p *Package, e *evidence, c goTestCommand) error {
	isOpen := func(f *Failure) bool {
		isAdded := r.Accept && f.Evidence.Known == policy.New && e == &p.real && !f.How.IsHang() && !p.failsEachTrial(f.Test)
		return !f.Evidence.HasPassed && (f.Evidence.Known == policy.KnownAsFlake || isAdded)
	}
	isEnough := func(f *Failure, began time.Time) bool {
		return f.Evidence.FailedTrials >= steadyRuns || f.Evidence.IsSteady() && time.Since(began) > retryTime
	}
	c.flags = append([]string{"-count=1"}, c.flags...)
	// A crash keeps the tests after it from running, so each may need runs of its own.
	for began, left := time.Now(), steadyRuns*(1+len(p.crashers)); left > 0; left-- {
		var open []string
		for _, f := range e.failures {
			if isOpen(f) && !isEnough(f, began) {
				open = append(open, f.Test)
			}
		}
		if open == nil {
			break
		}
		c.skip = slices.DeleteFunc(slices.Clone(p.crashers), func(name string) bool { return slices.Contains(open, name) })
		ran, err := r.goTest(ctx, p, c)
		if err != nil {
			return err
		}
		r.addReal(p, e, ran)
	}
	return nil
}

// failsEachTrial reports whether the trials of a part have shown a steady failure.
func (p *Package) failsEachTrial(name string) bool {
	return slices.ContainsFunc(p.searches, func(s *search) bool {
		own := s.tallies[name]
		return own != nil && slices.ContainsFunc(own.failures, func(f *Failure) bool { return f.Evidence.IsSteady() && f.Evidence.Denial == "" })
	})
}

// accepts reports whether a failure on real Go is known, or is about to be.
func (r *run) accepts(f *Failure) bool { return r.Accept || f.Evidence.Known != policy.New }

// askMain runs a command again without the parts that have known failures, if its last run has had some and no others. TestMain may look
// for leaks only after a pass, and a failure of its own looks like the exit after a failed test.
func (r *run) askMain(ctx context.Context, p *Package, e *evidence, c goTestCommand, last *attempt) error {
	isRedAnyway := slices.ContainsFunc(e.failures, func(f *Failure) bool { return f.Test == "" || !r.accepts(f) })
	if !p.built.HasMain || last.Failures == nil || isRedAnyway {
		return nil
	}
	c.skip = nil
	for _, f := range e.failures {
		c.skip = append(c.skip, f.Test)
	}
	ran, err := r.goTest(ctx, p, c)
	if err != nil {
		return err
	}
	if failures := sim.RealFailures(ran, p.Dir); len(failures) == 1 && failures[0].Test == "" { // a test may need those that are left out
		r.addReal(p, e, ran)
	}
	return nil
}

// addReal adds a run on real Go to some evidence.
func (r *run) addReal(p *Package, e *evidence, ran *transcript.Package) *attempt {
	p.takeDeferred(ran)
	t := &attempt{Result: trial.Result{Transcript: ran.Root(), Failures: sim.RealFailures(ran, p.Dir)}}
	p.hasRunReal, p.Elapsed = p.hasRunReal || !ran.IsCached, p.Elapsed+ran.Elapsed
	p.IsNotBuilt = p.IsNotBuilt || ran.IsNotBuilt
	if ran.Verdict == transcript.Fail && !strings.Contains(p.Output, ran.Output) {
		p.Output += ran.Output
	}
	e.add(t, p.known)
	if p.IsNotBuilt || !r.Accept && e.isRed() {
		r.hasFailure.Store(true)
	}
	return t
}

// realResult returns what some runs on real Go have made of a part.
func (e *evidence) realResult(name string) policy.Real {
	switch own := e.tallies[name]; {
	case own == nil:
		return e.resultOfAbsent(name)
	// A flake that only repetitions have had says nothing about a failure of every trial.
	case own.failures != nil && (own.passes == nil || slices.ContainsFunc(own.failures, func(f *Failure) bool { return !f.isOfRepetition })):
		return policy.Failed
	case own.passes != nil:
		return policy.Passed
	case own.skipped != nil:
		return policy.Skipped
	}
	return policy.NotRun
}

// resultOfAbsent is realResult for a part that has not begun. TestMain may leave a test out, and a subtest may have another name in each run.
func (e *evidence) resultOfAbsent(name string) policy.Real {
	switch top := e.tallies[transcript.Top(name)]; {
	case top == nil && e.hasRunAll, top != nil && top.onlySkips():
		return policy.Skipped
	case top != nil && e.hasPassed(""): // so no crash has come first
		return policy.Passed
	}
	return policy.NotRun
}

// askAboutSteady runs those tests on real Go whose outcome depends on that, if go test has not run all.
func (r *run) askAboutSteady(ctx context.Context, p *Package) error {
	if r.rules.RunsReal {
		return nil
	}
	r.decide(p)
	c := r.firstGoTest(goTestCommand{})
	isPartial := false // a test may fail only because it lacks one that no trial has had
	for _, t := range p.withMain() {
		if !t.MustSimulate && slices.ContainsFunc(t.failures(), func(f *Failure) bool { return f.Outcome == policy.Open && (f.Evidence.IsSteady() || t.hasLimit()) }) {
			c.run = append(c.run, t.Name)
		}
		isPartial = isPartial || slices.ContainsFunc(t.Parts, func(part *Part) bool { return part.Evidence.Limit != "" })
	}
	if c.run == nil {
		return nil
	}
	isShared := p.together != nil && slices.ContainsFunc(p.together.failures, func(f *Failure) bool { return f.Outcome == policy.Open })
	if !isShared && !slices.Contains(c.run, "") {
		ran, err := r.goTest(ctx, p, c)
		if err != nil {
			return err
		}
		if ran.Verdict != transcript.Fail || !isPartial {
			return r.runPastCrashes(ctx, p, &p.real, c, ran)
		}
	}
	return r.runPastCrashes(ctx, p, &p.real, r.firstGoTest(goTestCommand{}), nil)
}

// logOf returns the log of a part in the trial that has got furthest; nil if it has not begun.
func (e *evidence) logOf(name string) *transcript.Test {
	if own := e.tallies[name]; own != nil && own.shown != nil {
		return own.shown.logOf(name)
	}
	return nil
}
