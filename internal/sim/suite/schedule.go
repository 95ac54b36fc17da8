package suite

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	seeds "github.com/distkit/dist/internal/search"
)

// This file shares the cores and the time between the searches.

// maxSlice is the longest that one search runs under -for while others wait.
const maxSlice = time.Second

// schedule runs all steps of all packages, and ends each.
func (r *run) schedule(ctx context.Context, packages []*Package) {
	var wg sync.WaitGroup
	settle := func(p *Package) { r.check(r.settle(ctx, p)) }
	deadline := time.Now().Add(r.For)
	// The shared trials of a package need only one core, so the next package has to begin meanwhile.
	each(r.Parallel+1, packages, func(p *Package) {
		if r.firstSeeds(ctx, p); r.For == 0 {
			wg.Go(func() { // it mostly waits for real Go, so the next trials need not
				settle(p)
				r.end(ctx, p)
			})
		}
	})
	if r.For > 0 {
		kept := r.hunt(ctx, packages, deadline)
		each(r.Parallel, packages, settle)
		r.check(r.repeatAll(ctx, packages, kept))
		each(1, packages, func(p *Package) { r.end(ctx, p) })
	}
	wg.Wait()
}

// firstSeeds gives each test of a package its seeds, and then the tests together theirs. Under -for, that is one each.
func (r *run) firstSeeds(ctx context.Context, p *Package) {
	own, shared := r.Seeds, r.Seeds/seeds.PlainTrials*togetherSeeds
	if r.For > 0 || r.Seed != 0 {
		own, shared = 1, 1
	}
	advance := func(s *search, seeds int) {
		r.inSlot(func() error { return s.advance(ctx, seeds, time.Time{}, r.share(int(r.tests.Load()))) })
	}
	each(r.Parallel, p.searches, func(s *search) {
		advance(s, own)
		r.judged.Add(1)
	})
	if p.together = r.newTogether(p); p.together != nil {
		advance(p.together, shared)
	}
	for _, s := range p.searches {
		for _, f := range s.failures {
			if f.How.IsHang() && f.Evidence.WantsSeeds() && !r.rules.IsReplay && (p.together == nil || !p.together.hasPassed(f.Test)) {
				s.announce(f) // go test may take ten minutes to agree
			}
		}
	}
}

// inSlot runs some trials once a core is free.
func (r *run) inSlot(trials func() error) {
	r.slots <- struct{}{}
	defer func() { <-r.slots }()
	r.check(trials())
}

// share returns how many trials each of so many searches may run at once.
func (r *run) share(searches int) int { return (r.Parallel + searches - 1) / searches }

// hunt spends the time of -for on new seeds, and returns what is left of it for real Go.
func (r *run) hunt(ctx context.Context, packages []*Package, deadline time.Time) (kept time.Duration) {
	// Each test needs one seed for a verdict, whatever that costs. A heavy one must not leave the others without a search.
	if half := r.For / 2; time.Until(deadline) < half {
		deadline = time.Now().Add(half)
	}
	q := new(queue)
	for _, p := range packages {
		q.waiting = append(q.waiting, slices.DeleteFunc(slices.Clone(p.withTogether()), func(s *search) bool { return s.isOver })...)
	}
	q.open = len(q.waiting)
	kept = time.Duration(float64(time.Until(deadline)) * r.realShare(packages, q.open))
	deadline = deadline.Add(-kept)
	var wg sync.WaitGroup
	for range r.Parallel {
		wg.Go(func() {
			for time.Now().Before(deadline) && r.goesOn(ctx) {
				s, open := q.take()
				if s == nil {
					return
				}
				slice := min(time.Until(deadline)/time.Duration(open), maxSlice)
				r.check(s.advance(ctx, s.seeds+1, time.Now().Add(slice), r.share(open)))
				q.putBack(s)
			}
		})
	}
	wg.Wait()
	return kept + max(time.Until(deadline), 0)
}

// A queue has the searches that want more seeds.
type queue struct {
	mu      sync.Mutex
	waiting []*search
	open    int // waiting or running
}

// take removes the search that has had the least time; nil if none is waiting.
func (q *queue) take() (s *search, open int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil, q.open
	}
	s = slices.MinFunc(q.waiting, func(a, b *search) int { return cmp.Compare(a.timeSoFar(), b.timeSoFar()) })
	q.waiting = slices.DeleteFunc(q.waiting, func(other *search) bool { return other == s })
	return s, q.open
}

func (q *queue) putBack(s *search) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if s.isOver {
		q.open--
	} else {
		q.waiting = append(q.waiting, s)
	}
}

// timeSoFar returns the time that a search has had. The shared trials of a package are owed a quarter of what its tests get in all.
func (s *search) timeSoFar() time.Duration {
	return s.test.Elapsed / time.Duration(max(len(s.alone)/4, 1))
}

// each calls f for all items, in their order and so many at once.
func each[T any](parallel int, items []T, f func(T)) {
	var next atomic.Int64
	var wg sync.WaitGroup
	for range min(parallel, len(items)) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(items)); i = next.Add(1) - 1 {
				f(items[i])
			}
		})
	}
	wg.Wait()
}
