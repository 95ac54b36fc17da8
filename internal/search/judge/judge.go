// Package judge derives the verdict on a trial from its result. Its functions are pure, and they forgive only what
// has a row in package excuse.
package judge

import (
	"slices"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

// A Verdict is how a trial, or a series of them, has ended.
type Verdict int

// The verdicts.
const (
	Passed   Verdict = iota
	Failed           // the system has misbehaved
	Unknown          // there is an excuse for what went wrong
	Known            // it has failed in a way that the user has accepted for now
	Skipped          // by the body, or because the configuration says so
	Unusable         // a mistake of the test, a cluster that cannot start, or a plan that does not fit
	Canceled         // the context ended, or -timeout came near, before there was a verdict
)

func (v Verdict) String() string {
	return [...]string{"passed", "failed", "unknown", "known", "skipped", "unusable", "cut off"}[v]
}

// A Judgment is the verdict on a trial, and its reason.
type Judgment struct {
	Verdict  Verdict
	Excuse   *excuse.Excuse // of an Unknown or Known verdict
	Failure  trial.Failure  // the failure that decided the verdict
	TimedOut bool           // it failed by a timeout under an unknown load, so only a rerun can tell
	Forgiven []excuse.Use   // the excuses used for parts of the trial

	symptoms finding.Set // the violations that Failure reports, unless they are known
}

// Resembles reports whether two failures are probably the same bug. One bug may show as several anomalies, of
// which a run has only some: replicas that have diverged do not always serve a stale read.
func (j Judgment) Resembles(other Judgment) bool {
	return j.Failure.Reports(other.Failure.Identity) || slices.ContainsFunc(j.symptoms, other.symptoms.Has)
}

// Trial returns the judgment on a result. known are the failures that the user has accepted. If a trial has a known failure,
// any other failure still counts, unless it is a consequence of the known one.
func Trial(r trial.Result, known finding.Set) Judgment {
	forgiven := slices.Clip(r.Excuses)
	for _, e := range r.Exits {
		if v := e.Verdict(); v.Excuse != nil {
			forgiven = append(forgiven, v.Excuse.Once("", e.Node+": "+e.Summary))
		} else if v.Fails && !e.Reported {
			r.Failures = append(slices.Clip(r.Failures), failureOf(e))
		}
	}
	for _, step := range r.Steps {
		if step.Missed != "" {
			forgiven = append(forgiven, excuse.Missed.Once("", ""))
		}
	}

	j, known := decide(r), known.Given(r.Plan.Causes())
	if j.Verdict == Failed && known.Has(j.Failure.Identity) {
		r.Failures, r.Unused = unexplained(r, known), nil // the failure may have ended the trial early
		if other := decide(r); other.Verdict == Failed || other.Verdict == Unusable {
			j = other
		} else {
			j.Verdict = Known
			j.Excuse = excuse.Known
			j.TimedOut = false
		}
	}
	j.Forgiven = forgiven
	for _, also := range j.Failure.Also {
		if also.Kind == finding.Violation && !known.Has(also.Identity) {
			j.symptoms = append(j.symptoms, also.Identity)
		}
	}
	return j
}

// decide picks the failure that matters, as if none were known.
func decide(r trial.Result) Judgment {
	first := func(such func(trial.Failure) bool) int { return slices.IndexFunc(r.Failures, such) }
	kind := func(k finding.Kind) int { return first(func(f trial.Failure) bool { return f.Kind == k }) }
	by := func(i int, v Verdict, because *excuse.Excuse) Judgment {
		f := r.Failures[i]
		if r.DiskFull != "" {
			return Judgment{Verdict: Unusable, Failure: trial.Failure{Text: r.DiskFull + "\nthe trial failed after that: " + f.Text, Number: f.Number}}
		}
		return Judgment{Verdict: v, Excuse: because, Failure: f, TimedOut: v == Failed && f.Load == load.Unmeasured}
	}

	if i := first(func(f trial.Failure) bool { return f.Signature == finding.Bypass }); i >= 0 {
		return by(i, Unusable, nil)
	}
	// The first failure usually causes the others. But crashes and accidents are found last, after the
	// timeouts and errors that they have caused.
	if i := kind(finding.Violation); i >= 0 {
		return by(i, Failed, nil)
	}
	if i := first(func(f trial.Failure) bool { return f.Signature == finding.MisuseOnNode }); i >= 0 {
		return by(i, Unusable, nil)
	}
	accident, timeout := kind(finding.Accident), kind(finding.Timeout)
	for i, f := range r.Failures {
		beforeAnyTimeout := timeout < 0 || i < timeout
		switch {
		case i == accident:
			return by(i, Unknown, excuse.Accident)
		case f.Kind == finding.Assertion, f.Kind == finding.Timeout && f.Load == load.Calm && accident < 0:
			return by(i, Failed, nil)
		case f.Kind == finding.Unusable && accident < 0 && beforeAnyTimeout:
			return by(i, Unusable, nil)
		}
	}
	if i := first(func(f trial.Failure) bool { return f.Load == load.Unmeasured }); i >= 0 {
		return by(i, Failed, nil)
	}
	switch undecided := kind(finding.Unknown); {
	case timeout >= 0:
		return by(timeout, Unknown, excuse.Starved)
	case r.Aborted:
		return Judgment{Verdict: Canceled}
	case undecided >= 0:
		return by(undecided, Unknown, excuse.Undecided)
	case r.Skipped != "":
		return Judgment{Verdict: Skipped}
	case r.Unused != nil:
		return Judgment{Verdict: Unusable, Failure: *r.Unused}
	}
	return Judgment{Verdict: Passed}
}
