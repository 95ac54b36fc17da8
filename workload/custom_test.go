package workload_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// A counter is an adapter whose requests add a number, and return the sum.
type counter struct {
	quirk       string
	sum, writes atomic.Int64
}

func (c *counter) Do(_ context.Context, delta int64) (int64, error) {
	roundTrip()
	if delta == 0 || c.quirk == "does nothing" {
		return c.sum.Load(), nil
	}
	switch n := c.writes.Add(1) % 10; {
	case n == 2, c.quirk == "read-only":
		return 0, history.ErrNotDone
	case n == 3:
		return c.sum.Add(delta), errors.New("the reply was lost")
	case n == 4 && c.quirk == "adds twice":
		delta *= 2
	}
	return c.sum.Add(delta), nil
}

type (
	counterSpec = workload.Spec[int64, int64]
	additions   = []workload.Operation[int64, int64]
)

// checkSum relies on getting every write with an unknown outcome, and none that was rejected.
func checkSum(ops additions) (found []workload.Anomaly) {
	var sum int64
	for i, op := range ops {
		sum += op.In
		if op.Final && op.Out != sum {
			found = append(found, workload.Anomaly{Name: "wrong sum", Summary: "\x1b[2J", Ops: []int{i}})
		}
	}
	return found
}

func TestCustom(t *testing.T) {
	t.Parallel()
	finds := func(found ...workload.Anomaly) func(*counterSpec) {
		return func(s *counterSpec) { s.Check = func(additions) []workload.Anomaly { return found } }
	}
	for _, test := range []struct {
		quirk string
		edit  func(*counterSpec)
		want  []string
	}{
		{"none", nil, nil},
		{"adds twice", nil, []string{"invalid (custom, counter): wrong sum", `\x1b[2J`, "final: read(0) = "}},
		{"read-only", finds(workload.Anomaly{Name: "odd"}), []string{"): odd", "no client completed a write"}},
		{"does nothing", finds(), []string{"not checked: every read returned 0"}},
		{"no Check", func(s *counterSpec) { s.Check = nil }, []string{"set its Name, Next and Check"}},
		{"Next panics", func(s *counterSpec) { s.Next = func(*rand.Rand, bool) int64 { panic("out of cheese") } }, []string{"Spec.Next panicked", "out of cheese"}},
		{"Check panics", func(s *counterSpec) { s.Check = func(additions) []workload.Anomaly { panic("out of cheese") } }, []string{"Spec.Check panicked", "custom_test.go"}},
		{"Check exits", func(s *counterSpec) { s.Check = func(additions) []workload.Anomaly { runtime.Goexit(); return nil } }, []string{"Spec.Check exited its goroutine"}},
		{"no operations", finds(workload.Anomaly{Name: "odd"}, workload.Anomaly{Name: "odd"}), []string{"odd (2 found)"}},
		{"no name", finds(workload.Anomaly{}), []string{"has no Name"}},
		{"wrong index", finds(workload.Anomaly{Name: "odd", Ops: []int{-1}}), []string{`"odd" refers to operation -1`}},
	} {
		t.Run(test.quirk, func(t *testing.T) {
			t.Parallel()
			spec := counterSpec{Name: "counter", Check: checkSum, Next: func(r *rand.Rand, write bool) int64 {
				if write {
					return 1 + r.Int64N(9)
				}
				return 0
			}}
			if test.edit != nil {
				test.edit(&spec)
			}
			c, j := dist.Require(t, dist.Nodes(1)), &judge{TB: t}
			workload.Custom(j, c, spec, dial[workload.CustomClient[int64, int64]](&counter{quirk: test.quirk}), waitTimeout(test.want)).Check()
			j.want(test.want...)
		})
	}
}
