package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/jepsen"
	"github.com/distkit/dist/internal/check/oplog"
)

func TestExplain(t *testing.T) {
	op := func(client int, at time.Duration, f oplog.Func, v oplog.Value) oplog.Op {
		return oplog.Op{
			Client: client, Node: fmt.Sprint("node-", client), Outcome: oplog.OK, Call: at * time.Second, Return: at*time.Second + time.Millisecond,
			Steps: []oplog.Step{{Func: f, Key: 7, Value: v}},
		}
	}
	l := &oplog.Log{
		Workload: "register", Initial: oplog.Nil,
		Ops: []oplog.Op{op(1, 20, oplog.Write, 1), op(2, 21, oplog.Write, 2), op(1, 22, oplog.Read, 1)},
		Faults: []oplog.Fault{
			{Text: "long before", From: 0, To: time.Second},
			{Text: "kill node-3", From: 17 * time.Second, To: 18 * time.Second},
			{Text: "isolate node-1", From: 20500 * time.Millisecond, To: 30 * time.Second},
			{Text: "afterwards", From: 23 * time.Second, To: 24 * time.Second},
		},
	}
	expect := func(want string) {
		t.Helper()
		if got := Explain(l, Check(t.Context(), l)); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
	expect(`invalid (register, linearizable): stale read
  the value 1 was observed after 2 had replaced it, and nothing wrote it again
  1. client 1 on node-1, 20.000000s–20.001000s: write(7, 1)
       before 2: it returned before the next one began
  2. client 2 on node-2, 21.000000s–21.001000s: write(7, 2)
       before 3: it returned before the next one began
  3. client 1 on node-1, 22.000000s–22.001000s: read(7) = 1
fault just before, 17.000000s–18.000000s: kill node-3
fault then, 20.500000s–30.000000s: isolate node-1
checked: 3 operations on 1 key, 3 of them successful`)
	l.Ops[2].Steps[0].Value = 2
	expect("valid (register, linearizable): 3 operations on 1 key, 3 of them successful")
	l.Ops[2].Outcome = oplog.Failed
	expect("unknown (register, linearizable): not checked: every read failed, so there is nothing to check\nhistory: 3 operations on 1 key, 2 of them successful")
	l.Workload = "set"
	expect("unknown (set, durable): not checked: operation 1 does not belong to the workload set: write(7, 1)")
	l.Model = "eventual"
	expect(`unknown (set, eventual): not checked: the workload set has no model "eventual": want one of durable`)
}

// bounded fails unless text is fit for a terminal.
func bounded(t *testing.T, text string, v check.Verdict) {
	t.Helper()
	lines := strings.Split(text, "\n")
	if len(lines) > MaxLines || strings.Fields(text)[0] != v.String() || slices.ContainsFunc(lines, func(line string) bool {
		return utf8.RuneCountInString(line) > MaxWidth || !utf8.ValidString(line) || strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) })
	}) {
		t.Fatalf("%d lines:\n%q", len(lines), text)
	}
}

func TestExplainIsBounded(t *testing.T) {
	for _, repeats := range []int{1, 5, 1000} {
		nasty := strings.Repeat("\x1b[2J\n\u202e\xff é", repeats)
		l := &oplog.Log{Workload: nasty, Model: nasty}
		a := oplog.Anomaly{Name: nasty, Summary: nasty, Count: 3}
		for i := range 40 {
			l.Ops = append(l.Ops, oplog.Op{Node: nasty, Error: nasty, Steps: slices.Repeat([]oplog.Step{{Func: oplog.Write, Value: l.Symbols.Value(nasty)}}, repeats)})
			l.Faults = append(l.Faults, oplog.Fault{Text: nasty})
			a.Ops, a.Why = append(a.Ops, i), append(a.Why, nasty)
			for _, v := range []check.Verdict{check.Valid, check.Invalid, check.Unknown} {
				if repeats < 1000 || i%13 == 0 {
					bounded(t, Explain(l, check.Conclusion{Verdict: v, Reason: nasty, Checked: nasty, Anomalies: []oplog.Anomaly{a, a, a}}), v)
				}
			}
		}
	}
}

// FuzzCheck gives every checker whatever the reader of Jepsen's files accepts.
func FuzzCheck(f *testing.F) {
	for _, ops := range [][]string{
		{"write 1", "cas [1 2]", "read 1"},
		{"add 1", "add 2", "read [1 1 3]"},
		{"enqueue 1", "enqueue 2", "dequeue 2", "drain [1 2]"},
		{"txn [[:append 1 1] [:r 2 []]]", "txn [[:append 2 1] [:r 1 []]]", "txn [[:r 1 [1]] [:r 2 [1]]]"},
	} {
		var text string
		for _, op := range ops {
			name, value, _ := strings.Cut(op, " ")
			text += fmt.Sprintf("{:process 0 :type :invoke :f :%s :value %s}{:process 0 :type :ok :f :%[1]s :value %[2]s}\n", name, value)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, w := range Workloads {
			l, err := jepsen.Read(strings.NewReader(text), jepsen.Options{Workload: w})
			if err != nil {
				continue
			}
			for _, l.Model = range Models(w) {
				c := Check(t.Context(), l)
				if (c.Verdict == check.Invalid) != (len(c.Anomalies) > 0) || (c.Verdict == check.Unknown) != (c.Reason != "") {
					t.Fatalf("%+v", c)
				}
				bounded(t, Explain(l, c), c.Verdict)
			}
		}
	})
}

// A write that claims to have failed is observed. That blames the system only if the claim is certain, or
// if the history has an anomaly either way.
func TestDoubtfulFailures(t *testing.T) {
	for workload, f := range map[string][2]oplog.Func{
		"register": {oplog.Write, oplog.Read}, "set": {oplog.Add, oplog.ReadList},
		"append": {oplog.Append, oplog.ReadList}, "queue": {oplog.Enqueue, oplog.Dequeue},
	} {
		for _, test := range []struct {
			doubtful bool
			seen     oplog.Value
			want     check.Verdict
		}{{true, 1, check.Unknown}, {false, 1, check.Invalid}, {true, 2, check.Invalid}} {
			c := Check(t.Context(), &oplog.Log{Workload: workload, Initial: oplog.Nil, Ops: []oplog.Op{
				{Outcome: oplog.Failed, Doubtful: test.doubtful, Error: "not done: EOF", Call: 1, Return: 2, Steps: []oplog.Step{{Func: f[0], Value: 1}}},
				{Client: 1, Outcome: oplog.OK, Call: 3, Return: 4, Steps: []oplog.Step{{Func: f[1], Value: test.seen, List: []oplog.Value{test.seen}}}},
			}})
			if doubt := test.want == check.Unknown; c.Verdict != test.want || c.Mistake != doubt || strings.Contains(c.Reason, "not done: EOF") != doubt {
				t.Errorf("%s, %+v: %+v", workload, test, c)
			}
		}
	}
}
