package workload

import (
	"testing"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
)

// A Spec that looks only at final reads finds nothing in a history without one.
func TestCustomNeedsAFinalRead(t *testing.T) {
	for outcome, want := range map[oplog.Outcome]check.Verdict{oplog.OK: check.Valid, oplog.Failed: check.Unknown} {
		g := &custom[int, int]{
			spec:     Spec[int, int]{Check: func([]Operation[int, int]) []Anomaly { return nil }},
			requests: []*request[int, int]{{out: 0}, {in: 1}, {out: 1}, {out: 1}},
		}
		l := &oplog.Log{Ops: []oplog.Op{
			{Steps: []oplog.Step{{Func: oplog.Read, Value: 0}}, Outcome: oplog.OK},
			{Steps: []oplog.Step{{Func: oplog.Write, Value: 1}}, Outcome: oplog.OK},
			{Steps: []oplog.Step{{Func: oplog.Read, Value: 2}}, Outcome: oplog.OK},
			{Steps: []oplog.Step{{Func: oplog.Read, Value: 3}}, Outcome: outcome, Final: true},
		}}
		if got := g.Check(t.Context(), l); got.Verdict != want {
			t.Errorf("the final read is %v: got %v (%s), want %v", outcome, got.Verdict, got.Reason, want)
		}
	}
}
