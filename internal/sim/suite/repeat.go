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

// This file gives a part of -for to the tests that cannot be simulated. Those that have passed on real Go run there again and again.

// maxRealShare is the largest part of -for that they get while searches could use it. A seed finds more than a real run, and replays.
const maxRealShare = 0.25

// realShare returns the part of the time that is kept for real Go, beside so many searches.
func (r *run) realShare(packages []*Package, searches int) float64 {
	needsReal := func(r *record) bool { return !r.needsNodes && (r.isLimited() || r.faked != nil) }
	limited := 0
	for _, p := range packages {
		if p.Limit != "" && !p.built.UsesDist {
			limited += len(r.selected(p))
		}
		limited += len(p.Tests) - len(p.searches)
		for _, s := range p.searches {
			if slices.ContainsFunc(s.order, needsReal) {
				limited++
			}
		}
	}
	return min(float64(limited)/float64(max(limited+searches, 1)), maxRealShare)
}

// repetitions is what the packages of a run share for that.
type repetitions struct {
	time      time.Duration // that is left of -for
	packages  []*Package
	firstRuns sync.WaitGroup // on real Go, of each package
	once      sync.Once
}

// A repeater runs one unit on real Go.
type repeater struct {
	pkg  *Package
	unit *Unit
	run  realRunner

	isAlone, hasPassedAlone bool
	runs                    int           // that count, with the first
	spent, cost             time.Duration // on all runs, and on the last
	isOver                  bool
}

// A realRunner runs some tests or subtests of a package in a new process. The error is as that of goTest.
type realRunner func(_ context.Context, names []string) (*transcript.Package, error)

// awaitRepetitions follows the first runs of each package on real Go. When all have had those, it repeats them. The error is the
// machine's trouble.
func (r *run) awaitRepetitions(ctx context.Context) (err error) {
	if r.For == 0 {
		return nil
	}
	r.repetitions.firstRuns.Done()
	r.repetitions.once.Do(func() {
		r.repetitions.firstRuns.Wait()
		err = unlessCanceled(r.repeatAll(ctx))
	})
	return err
}

func (r *run) repeatAll(ctx context.Context) error {
	var all []*repeater
	for _, p := range r.repetitions.packages {
		units := p.repeatable()
		if units == nil || r.repetitions.time <= 0 || !r.goesOn(ctx) {
			continue
		}
		binary, err := r.buildReal(ctx, p)
		if err != nil {
			return err
		}
		defer os.Remove(binary.path)
		for _, u := range units {
			all = append(all, newRepeater(p, u, binary.run))
		}
	}
	return r.repeat(ctx, all, time.Now().Add(r.repetitions.time))
}

// repeatable returns the units that only real Go has judged, and has passed.
func (p *Package) repeatable() (units []*Unit) {
	for _, t := range p.Tests {
		for _, u := range t.Units {
			hasPassed := u.Evidence.Real == policy.Passed || u.Evidence.Real == policy.NeedsOthers
			if d := u.decide(); hasPassed && d.Cause != "" && d.Outcome != policy.Fails && !u.NeedsNodes && !u.IsTogether {
				units = append(units, u)
			}
		}
	}
	return units
}

func newRepeater(p *Package, u *Unit, run realRunner) *repeater {
	isAlone := u.Evidence.Real == policy.Passed && !slices.Equal(u.passedWith, []string{u.Name})
	return &repeater{pkg: p, unit: u, run: run, isAlone: isAlone, runs: 1, cost: u.realLog.Elapsed}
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

// step runs a unit once more. It runs alone, so that a slow test costs the others no runs. If it turns out never to pass so, it gets
// the company in which it has passed.
func (r *run) step(ctx context.Context, x *repeater) error {
	failures, passes, err := x.runOnce(ctx)
	if err == nil && x.isAlone && !x.hasPassedAlone && !passes {
		if _, passes, err = x.runOnce(ctx); !passes {
			x.isAlone, x.runs = false, 1
			return err
		}
	}
	if err != nil {
		return err
	}
	x.hasPassedAlone = x.isAlone
	isNew := false
	for _, f := range failures {
		entry, isKnown := x.pkg.entryOf(f)
		if isKnown && x.pkg.hasOccurred(entry) {
			continue
		}
		isNew = isNew || !isKnown
		r.addFailures(x.pkg, []realFailure{f}, fmt.Sprintf("it is flaky on real Go: it has failed once in %d runs; its log is above", x.runs))
	}
	if isNew {
		r.Progress(fmt.Sprintf("%s of %s fails on real Go, after %d runs", x.unit.Name, x.pkg.Path, x.runs))
	}
	x.isOver = isNew || !passes && failures == nil
	return nil
}

// runOnce reports what has failed in one run, and whether the unit has run and nothing has.
func (x *repeater) runOnce(ctx context.Context) (_ []realFailure, passes bool, _ error) {
	names, began := x.unit.passedWith, time.Now()
	if x.isAlone {
		names = []string{x.unit.Name}
	}
	ran, err := x.run(ctx, names)
	if err != nil {
		return nil, false, err
	}
	x.cost = time.Since(began)
	x.spent += x.cost
	x.runs++
	t := x.pkg.testOf(x.unit.Name)
	t.Elapsed += x.cost
	t.Repetitions++
	own := ran.Root().Find(x.unit.Name)
	return failuresIn(ran), ran.Verdict == transcript.Pass && own != nil && own.Verdict == transcript.Pass, nil
}
