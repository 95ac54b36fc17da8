package workload

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// generate returns a history of a generator whose operations have the outcomes in turn.
func generate(g generator, n int, outcomes ...oplog.Outcome) *oplog.Log {
	l, r := new(oplog.Log), rand.New(rand.NewPCG(1, 2))
	for i := range n {
		if steps := g.next(r, intent(r.IntN(2)), nil); steps != nil {
			l.Ops = append(l.Ops, oplog.Op{Steps: steps, Outcome: outcomes[i%len(outcomes)]})
			g.done(l, &l.Ops[len(l.Ops)-1])
		}
	}
	return l
}

func TestKeysRetire(t *testing.T) {
	for _, test := range []struct {
		g                  generator
		writes, unanswered int
	}{{&registers{keys: newKeys(3)}, maxWrites, maxUnanswered}, {newLists(4), 32, 32}} {
		writes, unanswered := make(map[oplog.Value]int), make(map[oplog.Value]int)
		for _, op := range generate(test.g, 200_000, oplog.OK, oplog.OK, oplog.Failed, oplog.OK, oplog.Indeterminate).Ops {
			for _, s := range op.Steps {
				if (s.Func == oplog.Write || s.Func == oplog.Append) && op.Outcome != oplog.Failed {
					if writes[s.Key]++; op.Outcome == oplog.Indeterminate {
						unanswered[s.Key]++
					}
				}
				if writes[s.Key] > test.writes || unanswered[s.Key] > test.unanswered {
					t.Fatalf("%T: a key has %d writes, %d of them unanswered", test.g, writes[s.Key], unanswered[s.Key])
				}
			}
		}
		test.g.finish(nil)
		read := make(map[oplog.Value]bool)
		for steps := test.g.final(""); steps != nil; steps = test.g.final("") {
			read[steps[0].Key] = true
		}
		if len(read) != 2*finalKeys {
			t.Errorf("%T: the final read covers %d of %d keys", test.g, len(read), len(writes))
		}
	}
}

func TestSetReadsAreLinear(t *testing.T) {
	size, read := 0, 0
	for _, op := range generate(new(set), 100_000, oplog.OK).Ops {
		if op.Steps[0].Func == oplog.Add {
			size++
		} else {
			read += size
		}
	}
	if read < size || read > readsPerAdd*size {
		t.Errorf("%d elements were read for %d that were added", read, size)
	}
}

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
