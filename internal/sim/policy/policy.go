// Package policy decides what the trials of an ordinary test amount to, and when real Go has to be asked. It is pure. distkit
// simulate asks it about tests without nodes, and a test binary about those with nodes, for which no failure has an excuse.
//
// The verdict is never greener than that of go test, and red only for what a maintainer would fix.
package policy

import "cmp"

// An Outcome is what is reported of a test or a subtest, or of one of its failures.
type Outcome int

// The outcomes, from the best to the worst.
const (
	Passes       Outcome = iota
	NotSimulated         // a trial has met a limit of the model, so real Go decides
	Warns
	Fails
)

// A Kind is a way to fail.
type Kind int

// The kinds.
const (
	// Check is a call of t.Error or the like, an exit, or a hang that more time might end.
	Check Kind = iota
	// Crash is a panic, a fatal error of the runtime, or a deadlock.
	Crash
	// Afterwards is a crash after the test has returned or, if the user asks for that, a goroutine that it has left stuck. A run of
	// the test on real Go would show neither.
	Afterwards
	// Race is a data race. One run on real Go may well miss it, and no limit of the model can cause one.
	Race
	// TooLong is a pass that takes more virtual time than go test allows.
	TooLong
	// OnReal is any failure on real Go that the test's predecessors do not explain.
	OnReal
)

// A Need is a circumstance without which a failure does not occur, and in which few tests are meant to pass.
type Need int

// The needs.
const (
	NoNeed      Need = iota
	SlowMachine      // a sleep, a timeout or a stopwatch of the tests has to span a pause
	SplitWrite       // a read has to end within a small write from the same host
)

// A Failure is what is known about one failure of a test.
type Failure struct {
	Kind  Kind
	Needs Need
	// IsConstant says that no seed has let the test get past it, in a trial that has lacked the same things and the same tests.
	IsConstant bool
	// PassesWithOthers says that the test has passed in a trial with the other tests of its package.
	PassesWithOthers bool
	// IsKnown says that the user has accepted it for now.
	IsKnown bool
}

// Real is what real Go has made of a test.
type Real int

// The results on real Go.
const (
	NotRun Real = iota
	Passed
	Skipped
	Failed
	NeedsOthers // it has failed alone, passed after its predecessors, and failed alone again
	Forgiven    // it has failed, but TestMain has let the package pass
)

// Evidence is all that is known about a test or a subtest.
type Evidence struct {
	// HasDirective says that the test has nodes. It stands for a distributed system, which has to work on any machine and network.
	HasDirective bool
	// IsReplay says that the user has asked for one seed, which means nothing on real Go.
	IsReplay bool
	// WantsAnyOrder says that the user looks for tests that depend on others, by -shuffle=on.
	WantsAnyOrder bool

	// Limit names what has ended a trial, or has been faked for the test. Then not even a pass is evidence.
	Limit string
	// Denial names what the model has denied to the test. That explains only a skip, or a failure with every seed.
	Denial string
	// LacksPredecessor says that the trials have left out an earlier test or subtest, which may set something up for this one. On
	// real Go the two run together.
	LacksPredecessor bool
	// MayNeedOthers says that some earlier test of the package could not run with this one in a trial. Real Go first runs it alone.
	MayNeedOthers bool
	// Skips says that the test has skipped itself in all trials, and MaySkipForLack that it had first looked at something that may
	// differ on a real machine.
	Skips, MaySkipForLack bool

	Failures []Failure
	Real     Real
}

// A Decision is what follows from some Evidence.
type Decision struct {
	Outcome  Outcome
	Failures []Outcome // of each failure; a known one Passes

	// AwaitsReal says that the outcome may get worse, or a failure better, once the test has run on real Go. Without that run, only
	// Fails is a verdict.
	AwaitsReal bool
	// Cause says why the test does not count as simulated; "" if it does. It is the same for all tests that have it.
	Cause string
	// Note says what is odd about a pass; "" if nothing is.
	Note string
}

// The notes.
const (
	DependsOnOthers = "it fails when it runs without the package's other tests"
	IsForgiven      = "it fails on real Go too, but its TestMain lets the package pass"
)

// Decide applies the policy.
func Decide(e Evidence) Decision {
	d := Decision{Cause: e.Limit}
	if e.Skips && !e.IsReplay && !e.HasDirective {
		if e.Denial != "" {
			d.Cause = cmp.Or(d.Cause, "it skips after the simulation has denied it "+e.Denial)
		} else if e.MaySkipForLack {
			d.Cause = cmp.Or(d.Cause, "it skips itself in a simulation")
		}
	}
	for _, f := range e.Failures {
		outcome, asksReal := e.judge(f)
		if outcome == NotSimulated && e.Denial != "" {
			d.Cause = cmp.Or(d.Cause, "it fails whenever the simulation denies it "+e.Denial)
		} else if outcome == NotSimulated {
			d.Cause = cmp.Or(d.Cause, "it fails with every seed, and may need an earlier test that is not simulated")
		}
		if outcome == Passes && f.PassesWithOthers && !f.IsKnown {
			d.Note = DependsOnOthers
		}
		d.Failures, d.Outcome = append(d.Failures, outcome), max(d.Outcome, outcome)
		d.AwaitsReal = d.AwaitsReal || asksReal
	}
	switch e.Real {
	case NotRun:
		d.AwaitsReal = d.AwaitsReal || d.Cause != ""
	case Skipped: // so the simulation has missed nothing
		d.Cause = ""
	case NeedsOthers:
		d.Note = DependsOnOthers
	case Forgiven:
		d.Note = IsForgiven
	}
	if d.Cause != "" {
		d.Outcome = max(d.Outcome, NotSimulated)
	}
	return d
}

// judge returns the outcome of one failure, and whether real Go has yet to be asked about it.
func (e Evidence) judge(f Failure) (_ Outcome, asksReal bool) {
	switch {
	case f.IsKnown:
		return Passes, false
	case e.HasDirective, f.Kind == OnReal, f.Kind == Race:
		return Fails, false
	case f.Kind == TooLong, f.Kind == Check && f.Needs != NoNeed:
		return Warns, false
	case !f.IsConstant, f.Kind == Afterwards, e.WantsAnyOrder && (f.PassesWithOthers || e.Real == NeedsOthers):
		return Fails, false
	case f.PassesWithOthers:
		return Passes, false
	case e.IsReplay, f.Kind == Crash && e.Real == Failed:
		return Fails, false
	case e.Limit != "" || e.Denial != "" || e.LacksPredecessor:
		return NotSimulated, false
	case e.Real == NeedsOthers, e.Real == Forgiven:
		return Passes, false
	case f.Kind == Crash && e.MayNeedOthers && e.Real == NotRun:
		return Passes, true
	case f.Kind == Crash, e.Real == Failed:
		return Fails, false
	}
	return Warns, e.Real == NotRun
}
