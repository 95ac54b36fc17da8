package suite

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// This file shares the cores and the time between the tests.

// maxSlice is the longest that one test runs under -for while others wait.
const maxSlice = time.Second

// schedule runs and ends all hunts. It passes each error to check, which ends ctx if that is not nil.
func (r *run) schedule(ctx context.Context, hunts []*hunt, check func(error)) {
	deadline := time.Now().Add(r.For)
	each(r.Parallel, hunts, func(h *hunt) {
		if r.goesOn(ctx) {
			check(r.advance(ctx, h, 1, 0)) // only that shows whether more are needed
		}
		if r.For == 0 && r.Seed == 0 && h.wantsMore() && r.goesOn(ctx) {
			h.campaign.SetParallel(r.share(len(hunts)))
			check(r.advance(ctx, h, r.Seeds-1, 0))
		}
		if r.For == 0 {
			check(r.end(ctx, h))
		}
	})
	if r.For == 0 {
		return
	}
	q := &queue{waiting: slices.DeleteFunc(slices.Clone(hunts), func(h *hunt) bool { return !h.wantsMore() })}
	q.open = len(q.waiting)
	var wg sync.WaitGroup
	for range r.Parallel {
		wg.Go(func() {
			for time.Now().Before(deadline) && r.goesOn(ctx) {
				h, open := q.take()
				if h == nil {
					return
				}
				h.campaign.SetParallel(r.share(open))
				check(r.advance(ctx, h, 1, min(time.Until(deadline)/time.Duration(open), maxSlice)))
				q.putBack(h)
			}
		})
	}
	wg.Wait()
	for _, h := range hunts {
		check(r.end(ctx, h))
	}
}

func (r *run) goesOn(ctx context.Context) bool {
	return ctx.Err() == nil && !(r.FailFast && r.hasFailure.Load())
}

// share returns how many trials each of so many tests may run at once.
func (r *run) share(tests int) int { return (r.Parallel + tests - 1) / tests }

// A queue has the hunts that want more seeds.
type queue struct {
	mu      sync.Mutex
	waiting []*hunt
	open    int // waiting or running
}

// take removes the hunt that has had the least time; nil if none is waiting.
func (q *queue) take() (h *hunt, open int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil, q.open
	}
	h = slices.MinFunc(q.waiting, func(a, b *hunt) int { return cmp.Compare(a.test.Elapsed, b.test.Elapsed) })
	q.waiting = slices.DeleteFunc(q.waiting, func(other *hunt) bool { return other == h })
	return h, q.open
}

func (q *queue) putBack(h *hunt) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if h.wantsMore() {
		q.waiting = append(q.waiting, h)
	} else {
		q.open--
	}
}
