// Package policy decides what the trials of a test function, and its run on real Go, amount to. It is pure, and has every rule by
// which distkit simulate, or go test for the word simulate, gives a verdict.
//
// The verdict is never greener than that of go test. It is redder only with evidence that the model is not to blame.
package policy

import "cmp"

// An Outcome is what is reported of a test or a subtest, or of one of its failures.
type Outcome int

// The outcomes, from the best to the worst.
const (
	Passes       Outcome = iota
	NotSimulated         // the trials are no evidence, so only real Go counts
	Open                 // there is no verdict yet, since some trials or the run on real Go are missing
	Fails
)

// A Source says where a failure comes from.
type Source int

// The sources.
const (
	// Trial is any failure in a trial that is no Proof.
	Trial Source = iota
	// Proof is one that no gap of the model explains, and that go test may well miss: a data race, a cycle of locks, or whatever
	// happens after the test has returned.
	Proof
	// RealGo is any failure under go test.
	RealGo
)

// Known says how far the user has accepted a failure.
type Known int

// The degrees.
const (
	New Known = iota
	KnownAsFlake
	KnownAlways
)

// A Failure is the evidence on one failure of a test.
type Failure struct {
	Source Source
	Known  Known

	FailedTrials int  // of its test, at any line
	IsUnvaried   bool // no other seed could have changed those
	InCalm       bool // it has occurred in a calm trial

	// HasPassed says that the test has passed in a trial of the same tests, apart from other failures that are known.
	HasPassed  bool
	CalmPasses int
	// Denial names something that the model has denied to the test whenever it has failed so, and never when it has passed.
	Denial string
	// PassesWithOthers says that the test, which has failed alone, has passed in a trial with the other tests of its package.
	PassesWithOthers bool
}

const (
	// SteadyTrials is how many trials a test has to fail, and pass none, before it counts as always failing.
	SteadyTrials = 5
	// calmEvidence is how many calm trials have to pass to show that a variation has led to a denial, and not a random choice.
	calmEvidence = 6
)

// IsFlake reports whether some trials have the failure and others do not, for a reason other than a limit.
func (f Failure) IsFlake() bool {
	return f.HasPassed && (f.Denial == "" || !f.InCalm && f.CalmPasses >= calmEvidence)
}

// IsLimit reports whether the failure may be the work of a denial, which no variation has led to. Its test is then not simulated.
func (f Failure) IsLimit() bool { return f.Denial != "" && (f.InCalm || !f.HasPassed) }

// IsSteady reports whether enough trials have failed, and none has passed.
func (f Failure) IsSteady() bool {
	return !f.HasPassed && (f.FailedTrials >= SteadyTrials || f.IsUnvaried)
}

// FailsAnyway reports whether the failure fails its test, whatever further trials and real Go may show.
func (f Failure) FailsAnyway() bool { return f.Known == New && (f.Source != Trial || f.IsFlake()) }

// WantsSeeds reports whether further trials could change its outcome.
func (f Failure) WantsSeeds() bool { return f.Known != KnownAlways && !f.FailsAnyway() && !f.IsFlake() }

// Real is what real Go has made of a test.
type Real int

// The results on real Go. A failure counts even if it is known, but not if TestMain has let the package pass.
const (
	NotRun Real = iota
	Passed
	Skipped
	Failed
)

// Evidence is all that is known about a test or a subtest.
type Evidence struct {
	Limit  string // what has ended one of its trials
	Skips  bool   // it has skipped itself in all trials
	Denial string // what the model had denied to it before that

	Failures []Failure
	Real     Real

	NeedsSimulation bool // the user wants it to fail unless it is simulated
}

// Rules are what the command line and the test's directive change.
type Rules struct {
	RunsReal      bool // go test runs all tests
	IsReplay      bool // the user has asked for one seed, which means nothing on real Go
	HasDate       bool // likewise for a date
	WantsAnyOrder bool // the user looks for tests that depend on others, by -shuffle=on
	SteadyFails   bool // go test itself simulates the test, so a failure of every trial needs no run on real Go to count
}

// A Decision is what follows from some Evidence.
type Decision struct {
	Outcome  Outcome
	Failures []Outcome // of each failure; a known one Passes

	// Cause says why the test does not count as simulated; "" if it does. It is the same for all tests that have it.
	Cause string
	// DependsOnOthers says that the test passes, but not alone.
	DependsOnOthers bool
	// LacksSimulation says that the test fails for its Cause.
	LacksSimulation bool
}

// Decide applies the policy.
func (r Rules) Decide(e Evidence) Decision {
	d := Decision{Cause: r.limit(e)}
	for _, f := range e.Failures {
		outcome := r.judge(e, f)
		if outcome == NotSimulated {
			d.Cause = cmp.Or(d.Cause, causeOf(f))
		}
		d.DependsOnOthers = d.DependsOnOthers || outcome == Passes && f.Known == New
		d.Failures, d.Outcome = append(d.Failures, outcome), max(d.Outcome, outcome)
	}
	switch {
	case d.Cause == "":
	case e.Real == Skipped: // so the trials have missed nothing
		d.Cause = ""
	case e.Real == NotRun && r.RunsReal:
		d.Outcome = max(d.Outcome, Open)
	case e.NeedsSimulation:
		d.Outcome, d.LacksSimulation = Fails, true
	default:
		d.Outcome = max(d.Outcome, NotSimulated)
	}
	return d
}

// limit returns what keeps the trials of a test from counting even if none has failed, or "".
func (r Rules) limit(e Evidence) string {
	switch {
	case e.Limit != "" || !e.Skips || r.IsReplay:
		return e.Limit
	case e.Denial != "":
		return "it skips itself after the simulation denies its request for " + e.Denial
	case e.Real != NotRun:
		return "it skips itself in a simulation"
	}
	return ""
}

func causeOf(f Failure) string {
	if f.Denial != "" {
		return "it fails whenever the simulation denies its request for " + f.Denial
	}
	return "it fails in every trial, but not on real Go"
}

// judge returns the outcome of one failure.
func (r Rules) judge(e Evidence, f Failure) Outcome {
	switch {
	case f.Known == KnownAlways, f.Known == KnownAsFlake && (f.HasPassed || r.IsReplay):
		return Passes
	case f.FailsAnyway(), f.Source == RealGo && f.IsSteady():
		return Fails
	case f.Source == RealGo: // it is known as a flake, and its further runs have not shown more
		return Passes
	case f.PassesWithOthers && !r.WantsAnyOrder && f.Source == Trial:
		return Passes
	case f.PassesWithOthers, r.IsReplay, r.SteadyFails && e.Limit == "":
		return Fails
	case f.HasPassed: // unless it is denied something
		return NotSimulated
	}
	return r.judgeSteady(e, f)
}

// judgeSteady returns the outcome of a failure of a test that has passed no trial. Only real Go can tell a bug from a gap of the model.
func (r Rules) judgeSteady(e Evidence, f Failure) Outcome {
	hasLimit := f.Denial != "" || e.Limit != ""
	switch {
	case e.Real == Failed && !hasLimit:
		return Fails
	case !f.IsSteady() && e.Limit == "":
		return Open
	case f.Source == Proof, r.HasDate && !hasLimit:
		return Fails
	case e.Real == NotRun:
		return Open
	}
	return NotSimulated
}
