package explore

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// This file decides. Its two functions are pure, and all that they forgive is a row of package excuse.

// A verdict is how a trial has ended.
type verdict int

const (
	passed   verdict = iota
	failed           // the system has misbehaved
	unknown          // there is an excuse for what went wrong
	known            // it has failed in a way that the user has accepted for now
	skipped          // by the body, or because the configuration says so
	unusable         // a mistake of the test, a cluster that cannot start, or a plan that does not fit
	canceled         // the context ended, or -timeout came near, before there was a verdict
)

func (v verdict) String() string {
	return [...]string{"passed", "failed", "unknown", "known", "skipped", "unusable", "cut off"}[v]
}

// A trialFailure is one call of Error or Fail.
type trialFailure struct {
	finding.Finding
	text    string // with its "file:line"
	message int    // its number among the trial's messages
}

// evidence is all that the verdict on a trial rests on.
type evidence struct {
	failures []trialFailure // in order, without those that an abort may have caused
	aborted  bool           // by the search, before its end
	skipped  bool
	diskFull string   // why the temporary directory could not be written to at the first failure; "" if it could
	misfit   string   // what the replayed plan has that the trial has not used; "" if nothing
	known    []string // the signatures of the failures that the user has accepted
}

// A judgment is the verdict on a trial, and its reason.
type judgment struct {
	verdict   verdict
	excuse    *excuse.Excuse // of an unknown or known verdict
	signature string         // equal for the same failure: checker and anomaly, diagnosis, or place
	symptoms  []string       // the signatures of the violations that the same message reports
	failure   string         // "file:line: message" that decided the verdict; the reason, if it was skipped
	message   int            // the number of that message; 0 if there is none
	timedOut  bool           // it failed by a timeout under an unknown load, so only a rerun can tell
	unserved  bool           // it failed before the system had served at all
}

// resembles reports whether two failures are probably the same bug. One bug may show as several anomalies, of
// which a run has only some: replicas that have diverged do not always serve a stale read.
func (j judgment) resembles(other judgment) bool {
	return j.signature == other.signature || slices.ContainsFunc(j.symptoms, func(s string) bool { return slices.Contains(other.symptoms, s) })
}

// judge returns the verdict on a trial. Beside a known failure, any other one counts.
func (e evidence) judge() judgment {
	j := e.decide()
	if j.verdict != failed || !slices.Contains(e.known, j.signature) {
		return j
	}
	all := e.failures
	e.failures = nil
	for _, f := range all {
		for _, f.Finding = range append([]finding.Finding{f.Finding}, f.Also...) {
			if !slices.Contains(e.known, f.Signature) {
				e.failures = append(e.failures, f)
			}
		}
	}
	if other := e.decide(); other.verdict == failed || other.verdict == unusable {
		return other
	}
	j.verdict, j.excuse, j.timedOut = known, excuse.Known, false
	return j
}

// decide is judge, with no failure known.
func (e evidence) decide() judgment {
	first := func(such func(trialFailure) bool) int { return slices.IndexFunc(e.failures, such) }
	kind := func(k finding.Kind) int { return first(func(f trialFailure) bool { return f.Kind == k }) }
	by := func(i int, v verdict, because *excuse.Excuse) judgment {
		f := e.failures[i]
		j := judgment{verdict: v, excuse: because, signature: f.Signature, failure: f.text, message: f.message}
		j.timedOut, j.unserved = v == failed && f.Load == load.Unmeasured, f.Unserved
		for _, also := range f.Also {
			if also.Kind == finding.Violation && !slices.Contains(e.known, also.Signature) {
				j.symptoms = append(j.symptoms, also.Signature)
			}
		}
		if e.diskFull != "" {
			j = judgment{verdict: unusable, failure: e.diskFull + "\nthe trial failed after that: " + f.text, message: f.message}
		}
		return j
	}

	// The first failure usually causes the others. But crashes and accidents are found last, after the
	// timeouts and errors that they have caused.
	if i := kind(finding.Violation); i >= 0 {
		return by(i, failed, nil)
	}
	accident, timeout := kind(finding.Accident), kind(finding.Timeout)
	for i, f := range e.failures {
		switch {
		case i == accident:
			return by(i, unknown, excuse.Accident)
		case f.Kind == finding.Assertion, f.Kind == finding.Timeout && f.Load == load.Calm && accident < 0:
			return by(i, failed, nil)
		case f.Kind == finding.Unusable && accident < 0 && (timeout < 0 || i < timeout):
			return by(i, unusable, nil)
		}
	}
	if i := first(func(f trialFailure) bool { return f.Load == load.Unmeasured }); i >= 0 {
		return by(i, failed, nil)
	}
	switch undecided := kind(finding.Unknown); {
	case timeout >= 0:
		return by(timeout, unknown, excuse.Starved)
	case e.aborted:
		return judgment{verdict: canceled}
	case undecided >= 0:
		return by(undecided, unknown, excuse.Undecided)
	case e.skipped:
		return judgment{verdict: skipped}
	case e.misfit != "":
		return judgment{verdict: unusable, failure: e.misfit}
	}
	return judgment{verdict: passed}
}

// A series says what a tally is of.
type series struct {
	tries       int  // of a saved plan; 0 for new trials
	single      bool // the one trial of a plain go test, which may draw anything
	interrupted bool // by ^C
}

// judge returns the verdict on a search or a replay: passed, failed, skipped or unusable if a trial was,
// and unknown if nothing has failed, but a pass has not been earned. Then there is a reason.
func (t *tally) judge(s series) (_ verdict, reason string) {
	switch {
	case t.end != nil && t.end.verdict == failed && t.end.unserved && !t.served:
		return unusable, "no trial got as far as a successful write, so no fault is to blame: check the test's setup"
	case t.end != nil && t.end.verdict == failed:
		return failed, ""
	case t.end != nil:
		return unusable, "a trial could not run"
	case t.unresolved != nil:
		return unknown, fmt.Sprintf("incomplete: the trial with DIST_SEED=%d timed out, and its rerun was cut off: raise -timeout\n%s", t.unresolved.plan.Seed, excerpt.FirstLine(t.unresolved.failure))
	case t.trials() < s.tries:
		return unknown, fmt.Sprintf("incomplete: -timeout left time for only %d of %s: raise it", t.trials(), plural.Either(s.tries, "try", "tries"))
	case !s.interrupted && t.stuck != nil && t.stuck.took > t.longest():
		others := "and no trial has passed"
		if t.verdicts[passed] > 0 {
			others = fmt.Sprint("but the slowest trial that passed took ", t.slowest.Round(time.Millisecond))
		}
		return unknown, fmt.Sprintf("incomplete: the trial with DIST_SEED=%d may be hung: -timeout cut it off after %v, %s\n%s",
			t.stuck.plan.Seed, t.stuck.took.Round(time.Second), others, t.stuck.stack)
	case t.trials() > 0 && t.verdicts[skipped] == t.trials():
		return skipped, t.skipped
	case t.verdicts[passed] == 0 && t.verdicts[known] > t.verdicts[unknown]:
		return skipped, "explore: no trial passed: " + excuse.Known.Line(t.verdicts[known])
	case t.verdicts[passed] == 0:
		return unknown, "no trial reached a verdict"
	case t.verdicts[unknown] > t.verdicts[passed]+t.verdicts[known]:
		return unknown, "most verdicts are unknown"
	case s.single:
	case t.missedAll() && s.tries > 0:
		reason = "no step of the plan hit anything: correct its files or nodes, or delete it and search again"
	case t.missedAll():
		reason = "no fault hit anything: run a workload during Faults, or allow other kinds of faults"
	case len(t.planned) > 0 && t.operations > 0 && t.exposed == 0:
		reason = "no operation ran during the faults: start the workload before Faults, and call Check after it"
	}
	if reason != "" {
		return unknown, "nothing was tested, because " + reason
	}
	return passed, ""
}

// longest returns how long a trial may take before it seems to hang.
func (t *tally) longest() time.Duration { return max(3*t.slowest, minStuck) }

// minStuck is how long any trial may have run when -timeout cuts it off.
const minStuck = 5 * time.Second
