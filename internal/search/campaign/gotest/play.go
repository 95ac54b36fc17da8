package gotest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file acts out a simulated run on the real testing.T. Package testing then writes the output itself, so -v, -json and editors
// need to know nothing of the simulation.

// play acts out a run, with its gaps and its part of the summary of distkit test. The verdict on t itself is left to the caller.
func play(t *testing.T, o search.Outcome) {
	playActs(t, o.Ordinary.Transcript)
	failed := o.Verdict == judge.Failed
	report := leaselog.Parse(o.Ordinary.Summary)
	if failed && report.Failures == nil {
		report.Failures = []leaselog.TestFailure{{Test: t.Name(), Text: o.Failure.Line()}}
	}
	report.Artifacts = o.Artifacts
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
