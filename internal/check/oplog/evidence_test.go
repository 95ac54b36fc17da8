package oplog

import (
	"fmt"
	"testing"
)

func TestEvidenceHasTheWritesThatWereRead(t *testing.T) {
	op := func(f Func, v Value) Op { return Op{Outcome: OK, Steps: []Step{{Func: f, Value: v}}} }
	l := Log{Ops: []Op{op(Write, 1), op(Write, 2), op(Read, 2), op(Read, 1), op(Write, 3), op(Write, 3), op(Read, 3), op(Read, 4)}}
	got := fmt.Sprint(l.Evidence(Anomaly{Ops: []int{0, 2, 3, 6, 7}}))
	if want := "[0 1 2 3 6 7] [1 2a 2 3 4 5]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
