//go:build !distsim

package gotest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	wording "github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file acts out a simulated run on the real testing.T. Package testing then writes the output itself, so -v, -json and editors
// need to know nothing of the simulation.

// maxStuck is how many stuck goroutines of one test are shown.
const maxStuck = 10

// conclude acts out the result of a test, and passes, fails or skips t.
func (s subject) conclude(t *testing.T, result *suite.Test, runner *suite.Runner) {
	failed, known := result.Reports()
	if result.Log != nil && result.Log.IsParallel && s.settings.For == 0 && !scope.IsParallel(t) {
		t.Parallel()
	}
	t.Attr(simulation.Attribute, simulation.Simulated)
	limit := result.Limit()
	if result.Log != nil && (limit == nil || failed != nil) {
		play(t, result)
	}
	for _, stuck := range result.Stuck[:min(len(result.Stuck), maxStuck)] {
		s.list(inert.Line(fmt.Sprintf("dist: %s: %s; replay: %s", t.Name(), stuck.Text, stuck.Replay)))
	}
	for _, text := range known {
		account.Show(s.t, "explore: "+t.Name()+": "+text)
	}
	if s.wantsDetails() && result.Details != nil {
		s.t.Logf("explore: %s", strings.Join(append([]string{result.Work}, result.Details...), "\n"))
	}
	switch {
	case failed != nil:
		for _, text := range failed {
			s.t.Errorf("explore: %s", text)
		}
	case limit != nil:
		s.t.Errorf("explore: %s", inert.Text(s.describeLimit(limit)))
	case result.Verdict == "":
		s.concludeUnfinished(result)
	case result.Verdict == transcript.Skip:
		s.skip(t, result)
	default:
		s.pass(result, runner)
	}
}

// describeLimit words the limit that has left a test without a verdict.
func (s subject) describeLimit(part *suite.Part) string {
	details := strings.TrimSuffix(part.Evidence.Limit+"\n"+part.Reason, "\n")
	switch {
	case part.Limit == nil:
		return "the test cannot be simulated: " + details
	case part.Limit.IsCutOff:
		return fmt.Sprintf("the trial of DIST_SEED=%d may be hung: -timeout cut it off; if it is only slow, raise -timeout\n%s", part.Seed, part.Reason)
	case s.word == simulation.Embedded:
		details += "\nthe faults of embedded nodes need the simulation: move that step to a test without faults, or use nodes that are processes"
	case s.whyNotReal() == "":
		details += "\n" + simulation.Env + "=off runs the test on real processes."
	}
	return fmt.Sprintf("the test cannot be simulated with DIST_SEED=%d:\n%s", part.Seed, details)
}

// concludeUnfinished ends a test that has not had its seeds.
func (s subject) concludeUnfinished(result *suite.Test) {
	if interrupted.Load() {
		s.t.Skip("explore: interrupted")
	}
	s.t.Errorf("explore: the test has no verdict after %s: %v", plural.Of(result.Seeds, "trial"), errNoTime)
}

// skip ends a test that each seed has skipped.
func (s subject) skip(t *testing.T, result *suite.Test) {
	if result.HitsNothing {
		account.Settle(s.t, evidence.Idle.Unmet("", evidence.Always, "no fault hit anything with any of "+plural.Of(result.Seeds, "seed")))
	}
	if result.SelectsNothing {
		t.Run("", func(*testing.T) {}) // a test whose subtests are all left out does not count as run, so go test warns
	}
	t.SkipNow()
}

// pass says what a test has done that has passed.
func (s subject) pass(result *suite.Test, runner *suite.Runner) {
	work, longer := result.Work, output.Longer(s.settings.For)
	if interrupted.Load() {
		work, longer = work+", stopped by Ctrl-C", output.Budget(s.settings.For)
	}
	more := runner.MoreCommand(result.Name, longer.String())
	if longer > output.LongestTimed {
		more = more.Untimed()
	}
	pass := wording.Pass(work, more.String())
	if result.Diverged != "" {
		pass.Notes = []string{result.Diverged}
	}
	if text := pass.String(); s.settings.For > 0 {
		s.live(s.t, text)
	} else {
		s.t.Logf("explore: %s", text)
	}
}

// play acts out the log of a test, with its gaps and its part of the summary of distkit test. The verdict on t itself is left to the
// caller.
func play(t *testing.T, result *suite.Test) {
	playActs(t, result.Log)
	shown, failure := result.Decisive()
	report := leaselog.Parse(shown.Summary)
	failed := failure.Text != ""
	if !failed {
		report.Failures = nil // which are known
	} else if report.Failures == nil {
		report.Failures = []leaselog.TestFailure{{Test: t.Name(), Text: failure.Line()}}
	}
	report.Artifacts = shown.Artifacts
	theSession.Report.Simulated(t.Name(), report)
	account.Relay(report.Gaps, failed)
}

func playActs(t *testing.T, test *transcript.Test) {
	for _, a := range test.Acts {
		switch {
		case a.Subtest != nil:
			t.Run(strings.TrimPrefix(a.Subtest.Name, test.Name+"/"), func(t *testing.T) { playSubtest(t, a.Subtest) })
		case a.Key != "":
			t.Attr(a.Key, a.Value)
		default:
			fmt.Fprintln(t.Output(), a.Line)
		}
	}
}

func playSubtest(t *testing.T, test *transcript.Test) {
	playActs(t, test)
	if test.HasFailed() {
		t.Fail()
	} else if test.Verdict == transcript.Skip {
		t.SkipNow()
	}
}

// placeless is a test whose messages have no file and line. No code of the user is on the stack, so those would be dist's.
type placeless struct{ *testing.T }

func (t placeless) Logf(format string, args ...any) {
	fmt.Fprintln(t.Output(), strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n    "))
}

func (t placeless) Errorf(format string, args ...any) {
	t.Logf(format, args...)
	t.Fail()
}

func (t placeless) Skip(args ...any) {
	t.Logf("%s", fmt.Sprint(args...))
	t.SkipNow()
}
