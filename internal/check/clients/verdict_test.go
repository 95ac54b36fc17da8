package clients

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/finding"
)

func TestBudget(t *testing.T) {
	if minute, week := budget(time.Minute), budget(7*24*time.Hour); minute < 300_000 || week > 1_300_000 {
		t.Errorf("%d steps in a minute, %d in a week", minute, week)
	}
}

func TestFit(t *testing.T) {
	if got, want := fit([]string{"a\nb\nc", "d\ne\nf", "g"}, 6), "a\nb\nc\nd\ne …\ng"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSummarize(t *testing.T) {
	l := &oplog.Log{
		Faults: []oplog.Fault{{From: 10, To: 50}, {From: 20, To: 21}},
		Ops:    []oplog.Op{{Call: 1, Return: 9}, {Call: 5, Return: 11}, {Call: 30, Return: 31}, {Call: 51, Return: 60}},
	}
	if got := summarize(l); !strings.Contains(got, "nothing to destroy") {
		t.Error(got)
	}
	l.Ops[0].Outcome, l.Ops[0].Steps = oplog.OK, []oplog.Step{{Func: oplog.Write}}
	if got := summarize(l); !strings.HasSuffix(got, "; 2 ran during faults") {
		t.Error(got)
	}
	l.Ops = l.Ops[:1]
	if got := summarize(l); !strings.Contains(got, "no operation ran during a fault") {
		t.Error(got)
	}
}

func TestExitWhileWaitingIsUnanswered(t *testing.T) {
	err := late(nil, "not ready", errors.New("node-1 is down"))
	if f := finding.Classify(finding.Assertion, err); f.Unanswered == (finding.Span{}) {
		t.Errorf("no crash can explain %+v", f)
	}
}
