package isolation_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/isolation"
	"github.com/distkit/dist/internal/check/oplog"
)

// parse reads transactions, separated by ";". "x+1" appends, "x=1,2" and "x=" read, "failed" and
// "maybe" are outcomes, "final" marks a final read, and "@3" runs the transaction from time 3 to 4.
// All others overlap.
func parse(text string) *oplog.Log {
	l := &oplog.Log{Workload: "append"}
	for transaction := range strings.SplitSeq(text, ";") {
		op := oplog.Op{Client: len(l.Ops), Outcome: oplog.OK, Return: time.Hour}
		for word := range strings.FieldsSeq(transaction) {
			switch {
			case word == "failed":
				op.Outcome = oplog.Failed
			case word == "maybe":
				op.Outcome = oplog.Indeterminate
			case word == "final":
				op.Final = true
			case word[0] == '@':
				n, _ := strconv.Atoi(word[1:])
				op.Call, op.Return = time.Duration(n)*time.Second, time.Duration(n+1)*time.Second
			case word[1] == '+':
				op.Steps = append(op.Steps, oplog.Step{Func: oplog.Append, Key: l.Symbols.Value(word[:1]), Value: l.Symbols.Value(word[2:])})
			default:
				s := oplog.Step{Func: oplog.ReadList, Key: l.Symbols.Value(word[:1])}
				for e := range strings.FieldsFuncSeq(word[2:], func(r rune) bool { return r == ',' }) {
					s.List = append(s.List, l.Symbols.Value(e))
				}
				op.Steps = append(op.Steps, s)
			}
		}
		l.Ops = append(l.Ops, op)
	}
	return l
}

func names(c check.Conclusion) (names []string) {
	for _, a := range c.Anomalies {
		names = append(names, a.Name)
	}
	return names
}

const (
	ru     = "read-uncommitted"
	rc     = "read-committed"
	si     = "snapshot-isolation"
	rr     = "repeatable-read"
	ser    = "serializable"
	strict = "strict-serializable"
)

// anomalies has histories with the weakest model that forbids them, and all that it finds.
var anomalies = []struct{ history, model, names string }{
	{"x+1; x=1,9", ru, "unwritten element"},
	{"@0 x=1; @2 failed x+1", ru, "unwritten element"},
	{"@0 x=1,2; x+2; @2 failed x+1", ru, "unwritten element"},
	{"@0 x=1; @2 x+1 x+2", ru, "unwritten element"},
	{"x+1; x=1,1", ru, "duplicate elements"},
	{"x=1 x+1", ru, "future read"},
	{"@0 x+1; @2 x+2; @4 final x=1", ru, "lost append"},
	{"x+1 y+1; x+2 y+2; x=1,2 y=2,1", ru, "G0"},
	{"x+1 x+3; x+2; x=1,2,3", ru, "G0"},
	{"x+1 y+1; x+2 y+2; x=1; y=2", ru, "G0"},
	{"x+1; x+2; x=1,2; x=2,1", ru, "incompatible order"},
	{"x+1; x+2; x+3; x=1,2; x=1,3", ru, "incompatible order"},
	{"x+1 x+2; x=2,1", ru, "reordered appends"},
	{"x+1 x+2; x=2", ru, "reordered appends"},
	{"x+1 x=; x=1", ru, "internal"},
	{"x+1 failed; x=1", rc, "G1a"},
	{"x+1 failed; x+2; x=1; x=2", rc, "G1a"},
	{"x+1 failed; x+2; x=1,2", rc, "G1a, dirty update"},
	{"x+1 x+2; x=1", rc, "G1b"},
	{"x+1 x+2 maybe; x=1", rc, "G1b"},
	{"x+1 y=1; y+1 x=1", rc, "G1c"},
	{"x+1 y+2 maybe; y+1 x=1; y=2,1; z+1 z=1 w=1; w+1 z=1", rc, "G1c"},
	{"x+1 y+1 maybe; x+2 y+2 maybe; x=1,2 y=2,1", rc, "G0"},
	{"x+1; x= x=1", si, "internal, G-single"},
	{"x= x+1; x= x+2; x=1,2", si, "lost update, G-single"},
	{"x= x+1; x= x+2; y+1 y=1", si, "lost update"},
	{"x+1 y+1; x= y=1; x=1", si, "G-single"},
	{"x+1 y+1; x= y=1", si, "G-single"},
	{"x+1 y+1 maybe; x= y=1", si, "G-single"},
	{"x+1; y+1; x=1 y=; y=1 x=", si, "G-nonadjacent"},
	{"x= y+1; y= x+1; x=1 y=1", rr, "G2-item"},
	{"x= y+1; y= x+1; z+1; z=1", rr, "G2-item"},
	{"x= x+1 y+1; x+2 y=; z+1 z=1", rr, "G2-item"},
	{"x= y= y+1; x+1; x=1 y=", rr, "G2-item"}, // the read-only anomaly
	{"x+1 @0; x+2 @2; x=2,1", strict, "G0-realtime"},
	{"x=1 @0; x+1 @2", strict, "G1c-realtime"},
	{"x=1 @0; x+1 @2 maybe", strict, "G1c-realtime"},
	{"x+1 @0; x= @2; x=1", strict, "G-single-realtime"},
	{"x+1 maybe; x=1 @0; x= @2", strict, "G-single-realtime"},
	{"x= @2; x+1; x=1 y=; y+1 @0", strict, "G-nonadjacent-realtime"},
	{"x= @2; x+1 y=; y+1 @0; y=1", strict, "G2-item-realtime"},

	{"x+1 @0; x=1 x+2 x+3 x=1,2,3 @2; x=1,2,3 @4", "", ""},
	{"x+1 @0; x= @1; x=1", "", ""},             // equal times overlap
	{"x+1 @0 maybe; x= @2; x=1 @4", "", ""},    // it may take effect late
	{"x+1 y+1 maybe; x= y=; z+1; z=1", "", ""}, // or never
	{"x+1; x=1; x=7 failed; x=8,8 maybe", "", ""},
	{"x+1 failed @0; x+2 @2; x=2 @4", "", ""},
	{"x+1; x=1 x=1 x+2; x+3; x=1", "", ""},
}

func TestAnomalies(t *testing.T) {
	for _, tt := range anomalies {
		l, want := parse(tt.history), check.Valid
		for _, l.Model = range isolation.Models {
			if l.Model == tt.model {
				want = check.Invalid
			}
			c := checked(t, l, l.Model)
			if got := strings.Join(names(c), ", "); c.Verdict != want || l.Model == tt.model && got != tt.names {
				t.Errorf("%s as %s: %v (%s%s), want %v (%s)", tt.history, l.Model, c.Verdict, got, c.Reason, want, tt.names)
			}
		}
	}
}

func TestWitness(t *testing.T) {
	c := isolation.Check(t.Context(), parse("z+1 failed; 3= 4+8; 4= 3+7"))
	why := []string{"it read key 3 without 7, which the next one appended (rw)", "it read key 4 without 8, which the next one appended (rw)"}
	if c.Checked != "3 transactions (2 committed) on 3 keys" || len(c.Anomalies) != 1 ||
		c.Anomalies[0].Count != 1 || !slices.Equal(c.Anomalies[0].Ops, []int{1, 2}) || !slices.Equal(c.Anomalies[0].Why, why) {
		t.Errorf("got %+v", c)
	}
}

func TestUnknown(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, tt := range []struct {
		ctx    context.Context
		log    *oplog.Log
		reason string
	}{
		{t.Context(), &oplog.Log{}, "no transaction committed"},
		{t.Context(), parse("x+1 failed; x+2 x=2 maybe"), "no transaction committed"},
		{t.Context(), parse("x+1; x+2"), "no read saw any append"},
		{t.Context(), parse("x+1; x="), "no read saw any append"},
		{t.Context(), parse("3+1; 3+1; 3=1,1"), "1 is appended to key 3 more than once"},
		{t.Context(), &oplog.Log{Model: "acid"}, `unknown isolation level "acid": use one of read-uncommitted, `},
		{t.Context(), &oplog.Log{Ops: []oplog.Op{{Steps: []oplog.Step{{Func: oplog.Write}}}}}, "the history has a write"},
		{cancelled, parse("x+1; x=1"), "context canceled"},
	} {
		if c := isolation.Check(tt.ctx, tt.log); c.Verdict != check.Unknown || !strings.Contains(c.Reason, tt.reason) {
			t.Errorf("got %+v, want unknown: %s", c, tt.reason)
		}
	}
}
