package workload

import (
	"math/rand/v2"
	"testing"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/testenv"
)

// generate returns a history of a generator whose operations have the outcomes in turn.
func generate(g clients.Generator, n int, outcomes ...oplog.Outcome) *oplog.Log {
	l, r := new(oplog.Log), rand.New(rand.NewPCG(1, 2))
	for i := range n {
		if steps := g.Next(clients.Turn{Rand: r, Want: clients.Intent(r.IntN(2))}); steps != nil {
			l.Ops = append(l.Ops, oplog.Op{Steps: steps, Outcome: outcomes[i%len(outcomes)]})
			g.Done(l, &l.Ops[len(l.Ops)-1])
		}
	}
	return l
}

func TestKeysRetire(t *testing.T) {
	testenv.NeedExtended(t)
	for _, test := range []struct {
		g                  clients.Generator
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
		test.g.Finish(clients.Recovery{})
		read := make(map[oplog.Value]bool)
		for steps := test.g.Final(clients.Turn{}); steps != nil; steps = test.g.Final(clients.Turn{}) {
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
