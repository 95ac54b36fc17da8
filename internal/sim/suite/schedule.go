package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/text/transcript"
)

// This file shares the cores and the time between the searches.

// maxSlice is the longest that one search runs under -for while others wait.
const maxSlice = time.Second

// schedule runs all steps of the packages that arrive, and ends each. It receives at once, so that no build waits for it.
func (r *run) schedule(ctx context.Context, ready <-chan *Package) {
	var all []*Package
	var searches, ends sync.WaitGroup
	settle := func(p *Package) {
		<-r.built
		r.check(r.settle(ctx, p))
	}
	// The shared trials of a package need few cores, so the next package has to begin meanwhile.
	open := line{slots: make(chan struct{}, r.Parallel+1)}
	for p := range ready {
		all = append(all, p)
		enter := open.join()
		searches.Go(func() {
			defer enter()()
			r.inSlot(func() error { return r.list(ctx, p) })
			if r.For > 0 || r.Debug { // which have to know all tests first
				return
			}
			r.firstSeeds(ctx, p)
			ends.Go(func() { // it mostly waits for real Go, so the next trials need not
				settle(p)
				r.end(ctx, p)
			})
		})
	}
	if searches.Wait(); r.For > 0 || r.Debug {
		r.scheduleAtOnce(ctx, all, settle)
	}
	ends.Wait()
}

// scheduleAtOnce goes on with all packages, once they are listed.
func (r *run) scheduleAtOnce(ctx context.Context, packages []*Package, settle func(*Package)) {
	if n := r.tests.Load(); r.Debug && n != 1 {
		r.check(refusal{fmt.Errorf("-debug needs exactly one test that can be simulated, not %d: select it with -run", n)})
	}
	length := r.For
	if r.IsForEach {
		length *= time.Duration(r.tests.Load())
	}
	deadline := time.Now().Add(length)
	each(r.Parallel+1, packages, func(p *Package) { r.firstSeeds(ctx, p) })
	kept := r.hunt(ctx, packages, deadline)
	each(r.Parallel, packages, settle)
	r.check(r.repeatAll(ctx, packages, kept))
	each(1, packages, func(p *Package) { r.end(ctx, p) })
}

// firstSeeds gives each test of a package its seeds, and the tests together theirs. Those do not wait for a costly test, which they
// leave out.
func (r *run) firstSeeds(ctx context.Context, p *Package) {
	advance := func(s *search) {
		r.inSlot(func() error { return s.advance(ctx, s.firstSeeds(), time.Time{}) })
	}
	var all, cheap sync.WaitGroup
	cheap.Add(len(p.searches))
	all.Go(func() {
		each(r.Parallel, p.searches, func(s *search) {
			s.onCostly = sync.OnceFunc(cheap.Done)
			defer s.onCostly()
			advance(s)
			r.judged.Add(1)
		})
	})
	cheap.Wait()
	if p.together = r.newTogether(p); p.together != nil {
		advance(p.together)
	}
	all.Wait()
	for _, s := range p.searches {
		for _, f := range s.failures {
			if f.How.IsHang() && f.Evidence.WantsSeeds() && !r.rules.IsReplay && (p.together == nil || !p.together.hasPassed(f.Test)) {
				s.announce(f) // go test may take ten minutes to agree
			}
		}
	}
}

// inSlot runs a search once fewer run than there are cores. So each mostly has one core, and the server that it has used last.
func (r *run) inSlot(search func() error) {
	r.searchSlots <- struct{}{}
	defer func() { <-r.searchSlots }()
	r.check(search())
}

// hunt spends the time of -for on new seeds, and returns what is left of it for real Go.
func (r *run) hunt(ctx context.Context, packages []*Package, deadline time.Time) (kept time.Duration) {
	// Each test needs one seed for a verdict, whatever that costs. A heavy one must not leave the others without a search.
	if half := r.For / 2; time.Until(deadline) < half {
		deadline = time.Now().Add(half)
	}
	q := new(queue)
	for _, p := range packages {
		q.waiting = append(q.waiting, p.worthHunting()...)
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
				r.check(s.advance(ctx, s.seeds+1, time.Now().Add(slice)))
				q.putBack(s)
			}
		})
	}
	wg.Wait()
	return kept + max(time.Until(deadline), 0)
}

// worthHunting returns the searches of a package that more seeds could help.
func (p *Package) worthHunting() []*search {
	if !slices.ContainsFunc(p.searches, func(s *search) bool { return !s.isLeftToReal() }) {
		return nil // which the shared trials would only leave out
	}
	return slices.DeleteFunc(slices.Clone(p.withTogether()), func(s *search) bool { return s.isOver || s.alone == nil && s.isLeftToReal() })
}

// isLeftToReal reports whether a test cannot be simulated, or none of its subtests can. Its trials would run an empty shell, in the time
// that real Go needs.
func (s *search) isLeftToReal() bool {
	limited := slices.DeleteFunc(slices.Clone(s.order), func(own *tally) bool { return !own.isLimited() })
	isSimulated := func(own *tally) bool {
		return own.name != "" && !slices.ContainsFunc(limited, func(other *tally) bool {
			return transcript.Contains(other.name, own.name) || transcript.Contains(own.name, other.name)
		})
	}
	return len(limited) > 0 && !slices.ContainsFunc(s.order, isSimulated)
}

// isLimited reports whether a part is going to count as not simulated, so that its further trials are no evidence.
func (own *tally) isLimited() bool {
	return own.stopped != nil || slices.ContainsFunc(own.failures, func(f *Failure) bool { return f.Evidence.IsLimit() })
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

// A line admits goroutines to some slots, in the order in which they have joined it.
type line struct {
	slots chan struct{}
	last  chan struct{} // is closed when the last to join has its slot; nil before the first
}

// join returns the function that waits for a slot. Call join from one goroutine, and that function once from any.
func (l *line) join() (enter func() (leave func())) {
	previous, own := l.last, make(chan struct{})
	l.last = own
	return func() func() {
		if previous != nil {
			<-previous
		}
		l.slots <- struct{}{}
		close(own)
		return func() { <-l.slots }
	}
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
