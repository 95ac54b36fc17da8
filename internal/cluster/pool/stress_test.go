//go:build unix

package pool

import (
	"context"
	"flag"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/fault"
)

var seed = flag.Uint64("pool.seed", 1, "seed of the operations of TestConcurrentLeases")

// TestConcurrentLeases checks the pool's invariants under random operations. The seed fixes what each
// goroutine does, and the scheduler how they interleave.
func TestConcurrentLeases(t *testing.T) {
	t.Run("queues", func(t *testing.T) { // without a quota there is one cluster for each key
		synctest.Test(t, func(t *testing.T) {
			p, e := newPool(t)
			stress(t, p, e)
		})
	})
	t.Run("quota", func(t *testing.T) {
		const total = 6
		dir := t.TempDir()
		q := sharedQuota(t, dir, total)
		p, e := newPool(t)
		p.Quota = q
		stress(t, p, e)
		if _, peak := e.count(); peak > total {
			t.Errorf("%d nodes ran at once, and the quota is %d", peak, total)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel() // it gets only what is free now
		if g, err := sharedQuota(t, dir, total)(ended, new(request(t, total))); err != nil || g.Over > 0 {
			t.Errorf("not all quota is back: %+v, %v", g, err)
		}
	})
}

// stress uses a pool from many goroutines, and closes it.
func stress(t *testing.T, p *Pool, e *fakeEngine) {
	const workers, rounds, nodes = 12, 10, 2
	t.Logf("-pool.seed=%d", *seed)
	requests := []lease.Request{request(t, nodes), request(t, nodes)}
	requests[1].Groups[0].Program.Reset.Mode = "none" // only a repair brings its nodes back
	ctx := bounded(t)

	var mu sync.Mutex
	held := make(map[*lease.Lease]bool) // whether it is shared
	use := func(l *lease.Lease, shared bool, rng *rand.Rand) {
		mu.Lock()
		for other, otherShared := range held {
			if other.Info.ID == l.Info.ID && !(shared && otherShared) {
				t.Errorf("an exclusive lease of %s overlaps with another", l.Info.ID)
			}
		}
		held[l] = shared
		mu.Unlock()
		for _, n := range l.Info.Nodes {
			if !n.Up || e.process(n.Log) == nil && !slotOf(l).isRetired() { // a forced Down may have come since
				t.Errorf("a lease of %s begins without %s: %+v", l.Info.ID, n.Name, n.State)
			}
		}
		if !shared && rng.IntN(3) == 0 {
			if r, err := l.Do(ctx, lease.Op{Kind: lease.Inject, Node: rng.IntN(nodes), Fault: fault.Op{Kind: fault.Kill}}); err != nil || r.State.Up {
				t.Errorf("kill: %+v, %v", r.State, err)
			}
		}
		runtime.Gosched()
		mu.Lock()
		delete(held, l)
		mu.Unlock()
		if r, err := l.Release(ctx, rng.IntN(5) > 0, nil); err != nil || len(r.Problems) > 0 {
			t.Errorf("release: %+v, %v", r.Problems, err)
		}
	}
	round := func(rng *rand.Rand) {
		if rng.IntN(15) == 0 {
			p.Down(ctx, ByID(nil), rng.IntN(2) == 0)
		}
		r, cancelled, delay := requests[rng.IntN(len(requests))], rng.IntN(4) == 0, rng.IntN(20)
		r.Shared = rng.IntN(3) == 0
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if cancelled {
			go func() {
				for range delay {
					runtime.Gosched()
				}
				cancel()
			}()
		}
		if l, err := p.Acquire(ctx, r); err == nil {
			use(l, r.Shared, rng)
		} else if !cancelled {
			t.Errorf("acquire: %v", err)
		}
	}
	var wg sync.WaitGroup
	for worker := range uint64(workers) {
		wg.Go(func() {
			for i := range uint64(rounds) {
				round(rand.New(rand.NewPCG(*seed, worker*rounds+i)))
			}
		})
	}
	wg.Wait()

	p.Close(ctx)
	if running, peak := e.count(); running > 0 || peak == 0 {
		t.Errorf("%d processes run after Close, and at most %d ran before", running, peak)
	}
	if !p.Empty() {
		t.Error("the pool is not empty after Close")
	}
	if crash := p.Crash(); crash != nil {
		t.Errorf("crash: %v", crash.Diagnosis)
	}
}
