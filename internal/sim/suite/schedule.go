package suite

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	seeds "github.com/distkit/dist/internal/search"
)

// This file shares the cores and the time between the searches.

// maxSlice is the longest that one search runs under -for while others wait.
const maxSlice = time.Second

// schedule runs the trials of all packages, and calls done for each when those have ended. It passes each error to check, which
// ends ctx if that is not nil.
func (r *run) schedule(ctx context.Context, packages []*Package, check func(error), done func(*Package)) {
	deadline := time.Now().Add(r.For)
	// The shared trials of a package need only one core, so the next package has to begin meanwhile.
	each(r.Parallel+1, packages, func(p *Package) {
		r.firstSeeds(ctx, p, check)
		if r.For == 0 {
			done(p)
		}
	})
	if r.For == 0 {
		return
	}
	// Each test needs one seed for a verdict, whatever that costs. A heavy one must not leave the others without a search.
	if half := r.For / 2; time.Until(deadline) < half {
		deadline = time.Now().Add(half)
	}
	q := new(queue)
	for _, p := range packages {
		for _, s := range append(slices.Clip(p.searches), p.together) {
			if s != nil && !s.isOver {
				q.waiting = append(q.waiting, s)
			}
		}
	}
	q.open = len(q.waiting)
	kept := time.Duration(float64(time.Until(deadline)) * r.realShare(packages, q.open))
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
				check(s.advance(ctx, s.seeds+1, time.Now().Add(slice), r.share(open)))
				q.putBack(s)
			}
		})
	}
	wg.Wait()
	r.repetitions.time, r.repetitions.packages = kept+max(time.Until(deadline), 0), packages
	r.repetitions.firstRuns.Add(len(packages))
	each(r.Parallel, packages, done)
}

// firstSeeds gives each test of a package its seeds, and then the tests together theirs. Under -for, that is one each.
func (r *run) firstSeeds(ctx context.Context, p *Package, check func(error)) {
	own, shared := r.Seeds, r.Seeds/seeds.PlainTrials*togetherSeeds
	if r.For > 0 || r.Seed != 0 {
		own, shared = 1, 1
	}
	advance := func(s *search, seeds int) {
		r.slots <- struct{}{}
		defer func() { <-r.slots }()
		check(s.advance(ctx, seeds, time.Time{}, r.share(int(r.tests.Load()))))
	}
	each(r.Parallel, p.searches, func(s *search) {
		advance(s, own)
		r.judged.Add(1)
	})
	if p.together = r.newTogether(p); p.together != nil {
		advance(p.together, shared)
	}
}

func (r *run) goesOn(ctx context.Context) bool {
	return ctx.Err() == nil && !(r.FailFast && r.hasFailure.Load())
}

// share returns how many trials each of so many searches may run at once.
func (r *run) share(searches int) int { return (r.Parallel + searches - 1) / searches }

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
	s = slices.MinFunc(q.waiting, func(a, b *search) int { return cmp.Compare(a.spent(), b.spent()) })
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

// spent returns the time that a search has had. The shared trials of a package are owed a quarter of what its tests get in all.
func (s *search) spent() time.Duration { return s.test.Elapsed / time.Duration(max(len(s.tests)/4, 1)) }
