package suite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file gives -count, and a part of -for, to the tests that are not simulated. Those that have passed on real Go run there again and
// again. Each error is the machine's trouble, or context.Canceled.

// maxRealShare is the largest part of -for that they get while searches could use it. A seed finds more than a real run, and replays.
const maxRealShare = 0.25

// realShare returns the part of the time that is kept for real Go, beside so many searches.
func (r *run) realShare(packages []*Package, searches int) float64 {
	needsReal := func(own *tally) bool {
		return own.isHopeless() && (own.stopped == nil || !own.stopped.Unsupported.IsSearch)
	}
	limited := 0
	for _, p := range packages {
		limited += len(p.Tests) - len(p.searches)
		for _, s := range p.searches {
			if slices.ContainsFunc(s.order, needsReal) {
				limited++
			}
		}
	}
	if !r.rules.RunsReal {
		return 0
	}
	return min(float64(limited)/float64(max(limited+searches, 1)), maxRealShare)
}

// A repeater runs one test on real Go.
type repeater struct {
	pkg  *Package
	test *Test
	run  realRunner

	hasPassedAlone, needsOthers bool
	spent, cost                 time.Duration // on all runs, and on the last
	isOver                      bool
}

// A realRunner runs some tests of a package in a new process, or with nil all that are selected.
type realRunner func(_ context.Context, tests []string) (*transcript.Package, error)

// repeatAll repeats the tests of all packages, for some time.
func (r *run) repeatAll(ctx context.Context, packages []*Package, length time.Duration) error {
	var all []*repeater
	for _, p := range packages {
		tests := slices.DeleteFunc(slices.Clone(p.Tests), func(t *Test) bool { return !t.isRepeatable() })
		if len(tests) == 0 || length <= 0 || !r.rules.RunsReal || !r.goesOn(ctx) {
			continue
		}
		binary, err := r.buildReal(ctx, p)
		if err != nil {
			return err
		}
		defer os.Remove(binary.path)
		for _, t := range tests {
			if log := p.real.logOf(t.Name); log != nil {
				all = append(all, &repeater{pkg: p, test: t, run: binary.run, cost: log.Elapsed})
			}
		}
	}
	return r.repeat(ctx, all, time.Now().Add(length))
}

// repeatForCount runs a package without any simulated test as often as -count says, since it gets no seeds instead.
func (r *run) repeatForCount(ctx context.Context, p *Package) error {
	if r.Count < 2 || !r.rules.RunsReal || p.searches != nil || p.Tests == nil || len(p.deferred) > 0 || p.isRedOnReal() || !r.goesOn(ctx) {
		return nil
	}
	binary, err := r.buildReal(ctx, p)
	if err != nil {
		return err
	}
	defer os.Remove(binary.path)
	defer r.takeRealSlot()()
	for n := 1; n < r.Count && !p.isRedOnReal(); n++ {
		ran, err := binary.run(ctx, nil)
		if err != nil {
			p.IsCutOff = true
			return err
		}
		r.addReal(p, &p.real, ran)
		p.Tests[0].Repetitions++ // the summary has only the sum
	}
	return nil
}

func (p *Package) isRedOnReal() bool {
	return slices.ContainsFunc(p.real.failures, func(f *Failure) bool { return f.Evidence.FailsAnyway() })
}

// isRepeatable reports whether only real Go has judged some part of the test, and nothing has failed.
func (t *Test) isRepeatable() bool {
	isLeftToReal := func(part *Part) bool { return part.Decision.Cause != "" && part.Evidence.Real == policy.Passed }
	return !t.IsSearch && !t.MustSimulate && slices.ContainsFunc(t.Parts, isLeftToReal) && t.outcome() != policy.Fails
}

// repeat runs the repeater that has had the least time, until none fits before a deadline. A package has one process at a time, as
// under go test, since its tests may share a port or a file.
func (r *run) repeat(ctx context.Context, all []*repeater, deadline time.Time) (err error) {
	var mu sync.Mutex
	isBusy := make(map[*Package]bool)
	var wg sync.WaitGroup
	for range r.Parallel {
		wg.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			for err == nil && r.goesOn(ctx) {
				x := nextRepeater(all, isBusy, time.Until(deadline))
				if x == nil {
					return
				}
				isBusy[x.pkg] = true
				mu.Unlock()
				stepErr := r.step(ctx, x)
				mu.Lock()
				isBusy[x.pkg], err = false, cmp.Or(err, stepErr)
			}
		})
	}
	wg.Wait()
	return err
}

// nextRepeater returns nil if none can run in the time that is left.
func nextRepeater(all []*repeater, isBusy map[*Package]bool, left time.Duration) (next *repeater) {
	for _, x := range all {
		if !isBusy[x.pkg] && !x.isOver && x.cost < left && (next == nil || x.spent < next.spent) {
			next = x
		}
	}
	return next
}

// step runs a test once more. It runs alone, so that a slow test costs the others no runs. If it turns out never to pass so, it gets
// the company of its package.
func (r *run) step(ctx context.Context, x *repeater) error {
	ran, passes, err := x.runOnce(ctx)
	if err == nil && !passes && !x.hasPassedAlone && !x.needsOthers {
		var passesNow bool
		if _, passesNow, err = x.runOnce(ctx); !passesNow {
			x.needsOthers = true
			return err
		}
	}
	if x.hasPassedAlone = !x.needsOthers; err != nil || passes {
		return err
	}
	r.addReal(x.pkg, &x.pkg.real, ran)
	isNew := slices.ContainsFunc(x.pkg.real.failures, func(f *Failure) bool {
		return f.Evidence.FailsAnyway() && (x.needsOthers || f.Test == "" || transcript.Top(f.Test) == x.test.Name)
	})
	if isNew {
		r.Progress(fmt.Sprintf("%s of %s fails on real Go, after %d runs", x.test.Name, x.pkg.Path, 1+x.test.Repetitions))
	}
	x.isOver = isNew || ran.Verdict == transcript.Pass // it no longer runs
	return nil
}

// runOnce also reports whether the test has run, and nothing has failed.
func (x *repeater) runOnce(ctx context.Context) (_ *transcript.Package, passes bool, _ error) {
	tests, began := []string{x.test.Name}, time.Now()
	if x.needsOthers {
		tests = nil
	}
	ran, err := x.run(ctx, tests)
	if err != nil {
		return nil, false, err
	}
	x.cost = time.Since(began)
	x.spent += x.cost
	x.test.Elapsed += x.cost
	x.test.Repetitions++
	own := ran.Root().Find(x.test.Name)
	return ran, ran.Verdict == transcript.Pass && own != nil && own.Verdict == transcript.Pass, nil
}
