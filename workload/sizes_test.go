package workload_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// A measuring adapter notes the longest value that it has written. It keeps only keep bytes of each.
type measuring struct {
	adapter
	keep    int
	longest *atomic.Int64
}

func (m measuring) store(value string) string {
	for old := m.longest.Load(); old < int64(len(value)) && !m.longest.CompareAndSwap(old, int64(len(value))); {
		old = m.longest.Load()
	}
	return value[:min(len(value), m.keep)]
}

func (m measuring) Put(ctx context.Context, key, value string) error {
	return m.adapter.Put(ctx, key, m.store(value))
}
func (m measuring) Add(ctx context.Context, value string) error {
	return m.adapter.Add(ctx, m.store(value))
}
func (m measuring) Enqueue(ctx context.Context, value string) error {
	return m.adapter.Enqueue(ctx, m.store(value))
}

//dist:nodes=1
func TestValueSizes(t *testing.T) {
	t.Parallel()
	const limit = 2000
	for name, test := range map[string]struct {
		start starter
		keep  int
		want  []string
	}{
		"register":           {register, limit, nil},
		"set":                {set, limit, nil},
		"queue":              {queue(workload.ExactlyOnceOrdered), limit, nil},
		"register cut short": {register, 20, []string{"invalid (register"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, j := dist.Require(t), &judge{TB: t}
			m := measuring{adapter{primary: c.Node(0)}, test.keep, new(atomic.Int64)}
			w := test.start(j, c, m, workload.ValueSizes(limit), workload.Seed(1))
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				if m.longest.Load() < limit/2 {
					t.Error("no value has been long")
				}
			})
			w.Await(300)(t.Context()) // Check reports a lack of operations
			w.Check()
			if j.want(test.want...); m.longest.Load() > limit {
				t.Errorf("a value had %d bytes", m.longest.Load())
			}
		})
	}
}
