package check

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// logOf parses operations that are separated by semicolons: "write 1", "cas 1 2", "list 1 2 3".
// Each follows the one before, unless it begins with "&". "?" makes it indeterminate, "!" failed,
// "$" final, and "@" another client's.
func logOf(model, text string) *oplog.Log {
	l := &oplog.Log{Model: model, Initial: oplog.Nil}
	funcs := map[string]oplog.Func{
		"read": oplog.Read, "write": oplog.Write, "cas": oplog.CAS, "miss": oplog.CASMiss,
		"add": oplog.Add, "list": oplog.ReadList, "enq": oplog.Enqueue, "deq": oplog.Dequeue,
		"recv": oplog.Receive, "ack": oplog.Ack,
	}
	var now time.Duration
	for op := range strings.SplitSeq(text, ";") {
		words := strings.Fields(op)
		has := func(mark string) bool { return strings.Contains(words[0], mark) }
		if !has("&") {
			now += 10
		}
		o := oplog.Op{Client: strings.Count(words[0], "@"), Outcome: oplog.OK, Final: has("$"), Call: now, Return: now + 5}
		if has("?") {
			o.Outcome = oplog.Indeterminate
		} else if has("!") {
			o.Outcome = oplog.Failed
		}
		s := oplog.Step{Func: funcs[strings.Trim(words[0], "&?!$@")], Key: oplog.Nil, Value: oplog.Nil}
		for _, w := range words[1:] {
			n, _ := strconv.Atoi(w)
			s.Old, s.Value, s.List = s.Value, oplog.Value(n), append(s.List, oplog.Value(n))
		}
		o.Steps = []oplog.Step{s}
		l.Ops = append(l.Ops, o)
	}
	return l
}

// brief is the verdict, or else the anomalies with their witnesses.
func brief(c Conclusion) string {
	if c.Verdict != Invalid {
		return c.Verdict.String()
	}
	var found []string
	for _, a := range c.Anomalies {
		found = append(found, fmt.Sprint(a.Count, " ", a.Name, " ", a.Ops))
	}
	return strings.Join(found, ", ")
}

func TestRegister(t *testing.T) {
	for _, c := range [][2]string{
		{"write 1; read 1; cas 1 2; miss 1 3; read 2", "valid"},
		{"write 1; write 2; &read 1", "valid"},
		{"?write 1; write 2; read 2; read 1", "valid"},
		{"write 1; write 2; read 1; &?write 1", "valid"},
		{"write 1; write 2; read 1", "1 stale read [0 1 2]"},
		{"write 1; write 2; cas 1 3", "1 stale read [0 1 2]"},
		{"write 1; read", "1 stale read [0 1]"},
		{"write 1; ?write 2; read 2; read 1; read 1", "2 stale read [0 2 3]"},
		{"write 1; read 2", "1 value never written [1]"},
		{"read 1; write 1", "1 value never written [0 1]"},
		{"write 1; miss 3 2; read 2", "1 value never written [2]"},
		{"!write 1; read 1", "1 read of a refused write [0 1]"},
		{"read 1; &!write 1", "1 read of a refused write [1 0]"},
		{"!write 1; read 1; write 1", "1 read of a refused write [0 1]"},
		{"read 1; write 2; !write 1", "1 value never written [0]"},
		{"cas 1 2; !cas 2 1", "1 value never written [0]"},
		{"write 1; miss 1 2", "1 not linearizable [0 1]"},
		{"write 1; cas 1 2; &cas 1 3", "1 not linearizable [1 2]"},
		{"!write 1; !read", "unknown"},
		{"read; read", "unknown"},
	} {
		got := Register(t.Context(), logOf("", c[0]), 1<<24)
		if brief(got) != c[1] || got.Vacuous != (c[1] == "unknown") {
			t.Errorf("%s: got %s (%+v), want %s", c[0], brief(got), got, c[1])
		}
	}
}

// orderable tries every order of the operations of one register.
func orderable(state oplog.Value, ops []oplog.Op) bool {
	if !slices.ContainsFunc(ops, func(o oplog.Op) bool { return o.Outcome == oplog.OK }) {
		return true
	}
	for i, o := range ops {
		s, next := o.Steps[0], o.Steps[0].Value
		if s.Func == oplog.CASMiss {
			next = state
		}
		legal := s.Func == oplog.Write || s.Func == oplog.Read && s.Value == state || s.Func != oplog.Read && (s.Old == state) == (s.Func == oplog.CAS)
		early := slices.ContainsFunc(ops, func(p oplog.Op) bool { return p.Outcome == oplog.OK && p.Return < o.Call })
		if legal && !early && o.Outcome != oplog.Failed && orderable(next, slices.Delete(slices.Clone(ops), i, i+1)) {
			return true
		}
	}
	return false
}

func TestRegisterAgainstAllOrders(t *testing.T) {
	seen := make(map[string]int)
	for seed := range uint64(5000) {
		r := rand.New(rand.NewPCG(seed, 0))
		l := new(oplog.Log)
		for range 2 + r.IntN(6) {
			o := oplog.Op{Outcome: oplog.Outcome([]int{0, 1, 1, 1, 1, 2}[r.IntN(6)]), Call: time.Duration(r.IntN(12))}
			o.Return = o.Call + time.Duration(r.IntN(5))
			o.Steps = []oplog.Step{{Func: oplog.Func(r.IntN(7) % 4), Value: oplog.Value(r.IntN(3)), Old: oplog.Value(r.IntN(3))}}
			if o.Steps[0].Func == oplog.CASMiss {
				o.Outcome = oplog.OK
			}
			l.Ops = append(l.Ops, o)
		}
		c := Register(t.Context(), l, 1<<24)
		if (c.Verdict == Valid || c.Vacuous) != orderable(0, l.Ops) {
			t.Fatalf("seed %d: %+v for %+v", seed, c, l.Ops)
		}
		seen[c.Verdict.String()]++
		for _, a := range c.Anomalies {
			seen[a.Name]++
			for i, why := range a.Why {
				if why == returnedBefore && l.Ops[a.Ops[i]].Return >= l.Ops[a.Ops[i+1]].Call {
					t.Fatalf("seed %d: %+v claims an order that %+v does not have", seed, a, l.Ops)
				}
			}
		}
	}
	if len(seen) != 7 {
		t.Errorf("not every verdict and anomaly has occurred: %v", seen)
	}
}

func TestSet(t *testing.T) {
	for _, c := range [][2]string{
		{"add 1; add 2; list 1 2; list; $list 2 1", "valid"},
		{"add 1; ?add 2; ?add 3; !add 4; $list 1 2", "valid"},
		{"add 1; add 2; &$list 1", "valid"},
		{"!add 1; add 1; add 1; $list 1 1", "valid"},
		{"add 1; ?add 2; @list 1 2; $list 1; @$list 1 2", "valid"},
		{"add 1; add 2; add 3; $list 2", "2 lost element [0 3]"},
		{"add 1; $list 1; @$list; @@$list", "1 lost element [0 2]"},
		{"add 1; !add 2; list 2; $list 1 2", "1 resurrected element [1 2]"},
		{"?add 1; list 1; $list; $list 1", "1 resurrected element [1 2 3]"},
		{"add 1; list 7", "1 never-written element [1]"},
		{"list 1; add 1; $list 1", "1 never-written element [0 1]"},
		{"list 1; !add 1; add 2; $list 2", "1 never-written element [0]"},
		{"!add 1; list 1; add 1; $list 1", "1 resurrected element [0 1]"},
		{"add 1; add 2; $list 1 1", "1 lost element [1 2], 1 duplicate element [0 2]"},
		{"add 1; list; ?$list", "unknown"},
		{"?add 1; $list", "unknown"},
	} {
		if got := Set(t.Context(), logOf("", c[0])); brief(got) != c[1] {
			t.Errorf("%s: got %s (%+v), want %s", c[0], brief(got), got, c[1])
		}
	}
}

func TestQueue(t *testing.T) {
	for _, c := range [][3]string{
		{"", "enq 1; enq 2; deq 2; deq 2; $deq 1; $deq", "valid"},
		{"", "enq 1; ?enq 2; !enq 3; $list 1", "valid"},
		{"", "enq 1; enq 2; deq 1; $deq", "1 lost message [1 3]"},
		{"", "enq 1; enq 1; deq 1; $deq", "1 lost message [0 3]"},
		{"", "enq 1; enq 2; ?deq; deq 1; $deq", "valid"},
		{"", "enq 1; enq 2; enq 3; enq 4; ?deq; !deq; deq 1; $deq", "2 lost message [2 7]"},
		{"", "enq 1; deq 1; enq 2; &$deq", "valid"},
		{"", "enq 1; enq 2; deq 1; deq", "unknown"},
		{"", "enq 1; enq 2; $deq; $deq 1", "unknown"},
		{"", "enq 1; enq 2; enq 3; ?$list; $list 3", "unknown"},
		{"", "?enq 1; $deq", "unknown"},
		{"", "deq 1", "1 unexpected message [0]"},
		{"", "!enq 1; deq 1", "1 unexpected message [0 1]"},
		{"", "deq 1; !enq 1", "1 unexpected message [0]"},
		{"at-most-once", "enq 1; enq 2; deq 2", "valid"},
		{"at-most-once", "enq 1; deq 1; deq 1; deq 1", "1 duplicated message [0 1 2]"},
		{"exactly-once", "enq 1; enq 2; $list 1 1", "1 lost message [1 2], 1 duplicated message [0 2]"},
		{"exactly-once", "enq 1; enq 1; $list 1 1", "valid"},
		{"at-most-once-ordered", "enq 1; enq 2; deq 2; deq 1", "1 reordered message [0 1 2 3]"},
		{"at-most-once-ordered", "enq 1; enq 2; list 2 1", "1 reordered message [0 1 2]"},
		{"at-most-once-ordered", "enq 1; &enq 2; deq 2; deq 1", "valid"},
		{"at-most-once-ordered", "?enq 1; enq 2; deq 2; deq 1", "valid"},
		{"at-most-once-ordered", "enq 1; enq 2; deq 2; &deq 1", "valid"},
		{"at-least-once-ordered", "enq 1; enq 2; deq 1; deq 2; deq 1; $deq", "valid"},
		{"at-least-once-ordered", "enq 1; enq 2; ?deq; deq 2; deq 1; $deq", "valid"},
		{"at-least-once-ordered", "enq 1; enq 2; deq 2; ?deq; deq 1; $deq", "1 reordered message [0 1 2 4]"},

		// An unanswered dequeue takes effect at any later time, but on one message, at the head.
		{"exactly-once-ordered", "?deq; enq 1; enq 2; enq 3; deq 1; deq 3; $deq", "valid"},
		{"exactly-once-ordered", "enq 1; enq 2; deq 1; ?deq; $deq", "valid"},
		{"exactly-once-ordered", "enq 1; enq 2; deq 2; ?deq; $deq", "1 lost message [0 4]"},
		{"exactly-once-ordered", "enq 1; &enq 2; deq 2; ?deq; $deq", "valid"},
		{"exactly-once", "enq 1; enq 2; deq 2; ?deq; $deq", "valid"},
		{"at-least-once-ordered", "enq 1; enq 2; enq 3; ?deq; deq 3; deq 1; $deq", "1 lost message [1 6]"},
		{"at-least-once-ordered", "enq 1; enq 2; enq 3; enq 4; ?deq; deq 2; ?deq; deq 4; deq 3; $deq", "valid"},

		// The drain's own errors neither excuse a loss nor prove one.
		{"", "enq 1; enq 2; deq 1; ?$deq; $deq", "unknown"},
		{"", "enq 1; enq 2; ?deq; deq 1; ?$deq; $deq", "valid"},
		{"", "enq 1; enq 2; enq 3; deq 1; ?$deq; $deq", "1 lost message [2 5]"},
		{"exactly-once-ordered", "enq 1; enq 2; deq 2; ?$deq; $deq", "1 lost message [0 4]"},

		{"", "enq 1; enq 2; recv 1; ack 1; ?recv; ?$recv; $recv", "1 lost message [1 6]"},
		{"", "enq 1; recv 1; $recv", "1 lost message [0 1 2]"},
		{"", "enq 1; recv 1; @ack 1; $recv", "1 lost message [0 1 3]"},
		{"", "enq 1; recv 1; $recv 1; $ack 1; $recv", "valid"},
		{"", "enq 1; recv 1; ack 1; recv 1; $recv", "valid"},
		{"exactly-once", "enq 1; recv 1; ?ack 1; $recv", "valid"},
		{"exactly-once", "enq 1; recv 1; !ack 1; $recv", "valid"},
		{"exactly-once", "enq 1; recv 1; ?ack 1; recv 1; !ack 1; recv 1; ack 1; $recv", "valid"},
		{"exactly-once", "enq 1; recv 1; &@recv 1; ack 1; @?ack 1; $recv", "valid"},
		{"exactly-once", "enq 1; recv 1; ack 1; recv 1; ack 1; $recv", "1 duplicated message [0 1 3]"},
		{"exactly-once", "enq 1; recv 1; ack 1; recv 1; ?ack 1; $recv", "1 duplicated message [0 1 3]"},
		{"exactly-once-ordered", "enq 1; enq 2; ?recv; recv 2; ack 2; recv 1; ack 1; $recv", "valid"},
		{"exactly-once-ordered", "enq 1; enq 2; recv 2; ack 2; recv 1; ack 1; $recv", "1 reordered message [0 1 2 4]"},
	} {
		if got := Queue(t.Context(), logOf(c[0], c[1])); brief(got) != c[2] {
			t.Errorf("%s, %s: got %s (%+v), want %s", c[0], c[1], brief(got), got, c[2])
		}
	}
}

// A search forgives a trial without a verdict, unless that is a mistake.
func TestQueueErrorsOfDrain(t *testing.T) {
	for drain, mistake := range map[string]bool{
		"?$deq; ?$deq; $deq 1; $deq":              false,
		"$deq 1; ?$deq; ?$deq; $deq; ?$deq; $deq": true,
		"$deq; ?$deq; ?$deq; $deq 1; $deq":        false,
		"$deq 1; ?$deq; $deq; &?$deq; $deq":       false,
		"$deq 1; ?$deq; $deq; ?$deq; $deq":        true,
		"deq 1; $deq; ?$deq; $deq; ?$deq":         true,
	} {
		if c := Queue(t.Context(), logOf("", "enq 1; enq 2; enq 3; "+drain)); c.Verdict != Unknown || c.Mistake != mistake {
			t.Errorf("%s: got %+v, want no verdict, and Mistake: %t", drain, c, mistake)
		}
	}
}

func TestQueueCountsExcuses(t *testing.T) {
	c := Queue(t.Context(), logOf("", "enq 1; enq 2; enq 3; ?deq; ?deq; ?deq; deq 3; $deq"))
	if c.Verdict != Valid || c.Excused != 2 || !strings.Contains(c.Checked, "2 missing messages excused") {
		t.Errorf("%+v", c)
	}
}

// A simulation records operations that overlap, each of which takes effect at one instant.
type simulation struct {
	*rand.Rand
	oplog.Log
}

func (s *simulation) record(f oplog.Func, v oplog.Value, outcome oplog.Outcome) *oplog.Op {
	now := time.Duration(10 * (len(s.Ops) + 3))
	s.Ops = append(s.Ops, oplog.Op{
		Client: len(s.Ops), Outcome: outcome, Call: now - time.Duration(s.IntN(30)), Return: now + time.Duration(s.IntN(30)),
		Steps: []oplog.Step{{Func: f, Key: oplog.Nil, Value: v}},
	})
	return &s.Ops[len(s.Ops)-1]
}

// write records an attempt with any outcome, and reports whether it takes effect.
func (s *simulation) write(f oplog.Func, v oplog.Value) bool {
	outcome := oplog.Outcome([]int{0, 1, 1, 1, 1, 1, 1, 2}[s.IntN(8)])
	s.record(f, v, outcome)
	return outcome == oplog.OK || outcome == oplog.Indeterminate && s.IntN(2) == 0
}

// finalRead records a read that follows all other operations.
func (s *simulation) finalRead(list []oplog.Value) {
	o := s.record(oplog.ReadList, 0, oplog.OK)
	o.Final, o.Call, o.Return, o.Steps[0].List = true, time.Hour, time.Hour, list
}

// expect fails unless c has found exactly the given bug, or nothing if bug is "".
func expect(t *testing.T, c Conclusion, bug string, seed uint64) {
	t.Helper()
	if bug == "" && c.Verdict != Valid || bug != "" && (len(c.Anomalies) != 1 || c.Anomalies[0].Name != bug) {
		t.Fatalf("seed %d, bug %q: %+v", seed, bug, c)
	}
}

func TestSimulatedSets(t *testing.T) {
	for seed := range uint64(100) {
		for _, bug := range []string{"", lostElement, resurrectedElement, unwrittenElement, duplicateElement} {
			s := simulation{Rand: rand.New(rand.NewPCG(seed, 0))}
			var set []oplog.Value
			for v := range oplog.Value(100) {
				if s.write(oplog.Add, v) || bug == resurrectedElement {
					set = append(set, v)
				}
				s.record(oplog.ReadList, 0, oplog.OK).Steps[0].List = set[:s.IntN(len(set)+1)] // a replica that lags
			}
			s.finalRead(map[string][]oplog.Value{
				"": set, resurrectedElement: set, lostElement: set[10:],
				unwrittenElement: append(slices.Clip(set), -1), duplicateElement: append(slices.Clip(set), set[0]),
			}[bug])
			expect(t, Set(t.Context(), &s.Log), bug, seed)
		}
	}
}

func TestSimulatedQueues(t *testing.T) {
	for seed := range uint64(50) {
		for _, model := range Guarantees {
			mayLose, mayRepeat, mayReorder := strings.HasPrefix(model, "at-most"), strings.HasPrefix(model, "at-least"), !strings.HasSuffix(model, "ordered")
			for bug, allowed := range map[string]bool{"": false, unexpectedMessage: false, lostMessage: mayLose, duplicateMessage: mayRepeat, reorderedMessage: mayReorder} {
				if allowed {
					continue
				}
				s := simulation{Rand: rand.New(rand.NewPCG(seed, 0)), Log: oplog.Log{Model: model}}
				var queue []oplog.Value
				for v := range oplog.Value(300) {
					if s.write(oplog.Enqueue, v) && !((mayLose || bug == lostMessage) && s.IntN(4) == 0) {
						queue = append(queue, v)
					}
					if len(queue) == 0 || s.IntN(2) == 0 {
						continue
					}
					i := 0
					if mayReorder || bug == reorderedMessage {
						i = s.IntN(len(queue))
					}
					m := queue[i]
					queue = slices.Delete(queue, i, i+1)
					if s.IntN(20) == 0 {
						s.record(oplog.Dequeue, oplog.Nil, oplog.Indeterminate)
					} else {
						s.record(oplog.Dequeue, m, oplog.OK)
					}
					if (mayRepeat || bug == duplicateMessage) && s.IntN(3) == 0 {
						queue = append(queue, m)
					}
				}
				if bug == unexpectedMessage {
					queue = append(queue, -1)
				}
				s.finalRead(queue)
				expect(t, Queue(t.Context(), &s.Log), bug, seed)
			}
		}
	}
}

func TestStoppedChecksAreUnknown(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []Conclusion{
		Register(ctx, logOf("", "write 1; read 1"), 1<<24), Set(ctx, logOf("", "add 1; $list 1")), Queue(ctx, logOf("", "enq 1; $list 1")),
	} {
		if c.Verdict != Unknown || c.Vacuous || !strings.Contains(c.Reason, "canceled") {
			t.Errorf("%+v", c)
		}
	}
}
