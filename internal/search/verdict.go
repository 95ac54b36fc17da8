package search

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// Verdict returns the verdict on the whole series. It is Failed, Known, Skipped or Unusable if a trial had that verdict, and
// Unknown if the series was cut off too early. Skipped, Unusable and Unknown come with a reason. Otherwise it is Passed, and
// [Tally.Due] has the evidence that decides on the test.
func (t *Tally) Verdict() (_ judge.Verdict, reason string) {
	failed := t.End != nil && t.End.Verdict == judge.Failed
	switch {
	case failed && t.End.Failure.Unserved && !t.served:
		return judge.Unusable, "no trial got as far as a successful write, so no fault is to blame: check the test's setup"
	case t.End != nil && t.End.Verdict != judge.Unusable:
		return t.End.Verdict, ""
	case t.End != nil && t.End.Failure.Refused:
		return judge.Unusable, "not checked: fresh clusters refuse the workload's requests without any fault: check the adapter and the server's limits"
	case t.End != nil:
		return judge.Unusable, "a trial could not run"
	case t.unresolved != nil:
		return judge.Unknown, fmt.Sprintf("incomplete: the trial with DIST_SEED=%d timed out, and its rerun was cut off: raise -timeout\n%s", t.unresolved.Plan.Seed, excerpt.FirstLine(t.unresolved.Failure.Text))
	case t.Trials() < t.goal.Tries:
		return judge.Unknown, fmt.Sprintf("incomplete: -timeout left time for only %d of %s: raise it", t.Trials(), plural.Either(t.goal.Tries, "try", "tries"))
	case t.MayHang():
		others := "and no trial has passed"
		if t.With(judge.Passed) > 0 {
			others = fmt.Sprint("but the slowest trial that passed took ", t.slowest.Round(time.Millisecond))
		}
		return judge.Unknown, fmt.Sprintf("incomplete: the trial with DIST_SEED=%d may be hung: -timeout cut it off after %v, %s\n%s",
			t.stuck.Plan.Seed, t.stuck.Took.Round(time.Second), others, t.stuck.Stack)
	case t.Trials() > 0 && t.With(judge.Skipped) == t.Trials():
		return judge.Skipped, t.skipped
	case t.Trials() == 0:
		return judge.Unknown, "no trial reached a verdict"
	case t.With(judge.Passed) == 0 && t.With(judge.Known) >= t.With(judge.Unknown):
		return judge.Skipped, "explore: no trial passed: " + excuse.Known.Line(t.With(judge.Known))
	}
	return judge.Passed, ""
}

// MayHang reports whether -timeout has cut off a trial that took suspiciously long, or the rerun of a trial that timed out.
func (t *Tally) MayHang() bool {
	if t.unresolved != nil {
		return true
	}
	return !t.interrupted && t.stuck != nil && t.stuck.Took > t.longest()
}

// longest returns how long a trial may take before it seems to hang.
func (t *Tally) longest() time.Duration { return max(3*t.slowest, trial.MinStuck) }
