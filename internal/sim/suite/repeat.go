package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file gives -count, and a part of -for, to the tests that are not simulated. They run on real Go again and again, and under -for
// with delays. Each error is an infrastructure error, or context.Canceled.

// maxRealShare is the largest part of -for that they get while searches could use it. Up to that, each test has an equal share.
const maxRealShare = 0.75

// realShare returns the part of the time that is kept for real Go, beside so many searches.
func (r *run) realShare(packages []*Package, searches int) float64 {
	needsReal := func(own *tally) bool {
		return own.isLimited() && (own.stopped == nil || !own.stopped.Unsupported.IsSearch)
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

// A repeater looks for the flakes of one test on real Go.
type repeater struct {
	realTest
	test     *Test
	firstLog *transcript.Test // under go test; may be nil

	hasPassedAlone, needsOthers bool
	spent                       time.Duration // on all runs
	isOver                      bool
}

// newRepeater returns that of a test, which go test has run in some time.
func (r *run) newRepeater(builds *realBuilds, t *Test, took time.Duration) *repeater {
	p := builds.pkg
	return &repeater{test: t, firstLog: p.real.logOf(t.Name), realTest: realTest{
		run: r, pkg: p, builds: builds, top: t.Name, order: r.orderFor(p, []string{t.Name}), bound: r.delayBound(p), usual: took, last: took,
	}}
}

// repeatAll repeats the tests of all packages, for some time. It also looks for the causes of what go test has failed.
func (r *run) repeatAll(ctx context.Context, packages []*Package, length time.Duration) error {
	var all []*repeater
	for _, p := range packages {
		if !r.rules.RunsReal || !r.goesOn(ctx) {
			break
		}
		builds := r.newRealBuilds(ctx, p)
		defer builds.remove()
		for _, t := range p.Tests {
			log := p.real.logOf(t.Name)
			if log == nil || t.IsSearch || t.MustSimulate {
				continue
			}
			x := r.newRepeater(builds, t, log.Elapsed)
			if f := x.firstRed(p.real.failures); f != nil && t.leavesToReal(f.Test) {
				x.explainFirst(ctx, f)
			} else if t.isRepeatable() && length > 0 {
				if err := x.prepare(); err != nil {
					return err
				}
				all = append(all, x)
			}
		}
	}
	return r.repeat(ctx, all, time.Now().Add(length))
}

// prepare builds what the first run needs, so that the time for repeating is not spent on that.
func (x *repeater) prepare() error {
	if x.sites() == nil && x.err == nil {
		_, x.err = x.builds.plain()
	}
	return x.err
}

// repeatForCount runs a package without any simulated test as often as -count says, since it gets no seeds instead.
func (r *run) repeatForCount(ctx context.Context, p *Package) error {
	isLeftToReal := r.rules.RunsReal && p.searches == nil && p.Tests != nil && len(p.deferred) == 0
	if r.Count < 2 || !isLeftToReal || p.real.isRed() || !r.goesOn(ctx) {
		return nil
	}
	builds := r.newRealBuilds(ctx, p)
	defer builds.remove()
	binary, err := builds.plain()
	if err != nil {
		return err
	}
	defer r.takeRealSlot()()
	for n := 1; n < r.Count && !p.real.isRed(); n++ {
		ran, err := binary(ctx, r.orderFor(p, nil))
		if err != nil {
			p.IsCutOff = true
			return err
		}
		r.addReal(p, &p.real, ran)
		p.Tests[0].Repetitions++ // the summary has only the sum
	}
	return nil
}

// isRepeatable reports whether only real Go has judged some part of the test, and nothing has failed.
func (t *Test) isRepeatable() bool {
	isLeftToReal := func(part *Part) bool { return part.Decision.Cause != "" && part.Evidence.Real == policy.Passed }
	return slices.ContainsFunc(t.Parts, isLeftToReal) && t.outcome() != policy.Fails
}

// leavesToReal reports whether a part of the test is not simulated, or contains one that is not.
func (t *Test) leavesToReal(name string) bool {
	return slices.ContainsFunc(t.Parts, func(part *Part) bool {
		return (part.Decision.Cause != "" || part.Evidence.Limit != "") && (transcript.Contains(part.Name, name) || transcript.Contains(name, part.Name))
	})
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
				x.account(func() { x.step(ctx) })
				mu.Lock()
				isBusy[x.pkg], err = false, cmp.Or(err, x.err)
			}
		})
	}
	wg.Wait()
	return err
}

// nextRepeater returns nil if none can run in the time that is left.
func nextRepeater(all []*repeater, isBusy map[*Package]bool, left time.Duration) (next *repeater) {
	for _, x := range all {
		if !isBusy[x.pkg] && !x.isOver && x.nextLength() < left && (next == nil || x.spent < next.spent) {
			next = x
		}
	}
	return next
}

// account adds the time and the runs of some work to the test.
func (x *repeater) account(work func()) {
	began, runs := time.Now(), x.runs
	work()
	x.spent += time.Since(began)
	x.test.Elapsed += time.Since(began)
	x.test.Repetitions += x.runs - runs
}

// step runs a test once more. It runs alone, so that a slow test costs the others no runs. If it turns out never to pass so, it gets
// the company of its package.
func (x *repeater) step(ctx context.Context) {
	run := x.runNextPlan(ctx)
	if run != nil && !run.passes(x.top) && !x.hasPassedAlone && !x.needsOthers {
		x.isSpaced = true
		again := x.runPlain(ctx)
		if x.isSpaced = false; again != nil && !again.passes(x.top) {
			x.needsOthers, x.order, x.usual = true, x.orderFor(x.pkg, nil), x.pkg.Elapsed
			x.planner = nil
			return
		}
	}
	if x.hasPassedAlone = !x.needsOthers; run == nil || run.passes(x.top) {
		return
	}
	x.isOver = run.Verdict == transcript.Pass // it no longer runs
	if f, b := x.judge(ctx, run); f != nil {
		x.Progress(fmt.Sprintf("%s of %s fails on real Go, after %d runs: %s", x.top, x.pkg.Path, 1+x.runs-b.runs, excerpt.FirstLine(f.Text)))
		x.explain(ctx, f, run, b)
		x.isOver, x.err = true, nil // which has only made the report less precise
	}
}

// judge adds a run to the evidence, unless the way in which dist has run the test is to blame for it. It returns its failure, if that is
// new, and how often that occurs without delays.
func (x *repeater) judge(ctx context.Context, run *realRun) (*Failure, baseline) {
	var alone evidence
	alone.add(&attempt{Result: trial.Result{Transcript: run.Root(), Failures: run.failures}}, x.pkg.known)
	f := x.firstRed(alone.failures)
	if f == nil {
		if len(run.failures) > 0 {
			x.addRepetition(run)
		}
		return nil, baseline{}
	}
	if f.Test != "" && run.delays.Total() > vary.MostDelay && !x.pkg.testOf(f.Test).leavesToReal(f.Test) { // a simulated part has that bound
		return nil, baseline{}
	}
	x.expect(f.Failure, run.took)
	x.deadline = time.Now().Add(longestExplaining)
	b := x.firstBaseline(ctx, f.Is)
	if x.isOfHaste(ctx, f.Is, b) || x.isOfSites(ctx, f.Is, run, b) {
		x.limit, x.deadline = 0, time.Time{}
		return nil, baseline{}
	}
	x.addRepetition(run)
	return x.firstRed(x.pkg.real.failures), b
}

// addRepetition adds a run to the evidence of real Go.
func (x *repeater) addRepetition(run *realRun) {
	real := &x.pkg.real
	earlier := len(real.failures)
	x.addReal(x.pkg, real, run.Package)
	for _, f := range real.failures[earlier:] {
		f.isOfRepetition = true
	}
}

// firstRed returns the new failure that is to be explained, or nil. It is one of the test or of TestMain, unless the whole package runs.
func (x *repeater) firstRed(failures []*Failure) (first *Failure) {
	for _, f := range failures {
		isOwn := x.needsOthers || transcript.Top(f.Test) == x.top || f.Test == "" && x.runs > 0
		if f.Evidence.FailsAnyway() && isOwn && f.delays == nil && (first == nil || x.saysMore(f, first)) {
			first = f
		}
	}
	return first
}

// failingCall matches the code of most checks.
var failingCall = lazy.Regexp(`\.(Error|Fatal|Fail)\w*\(|\b(require|assert|must)\.|Expect\(`)

// saysMore reports whether a failure on real Go says more than an earlier one. A parent mostly fails with its subtest. And any message
// of a failed test counts there, although most of those that helpers print are only logs.
func (x *repeater) saysMore(f, earlier *Failure) bool {
	if depth, other := strings.Count(f.Test, "/"), strings.Count(earlier.Test, "/"); depth != other {
		return depth > other
	}
	isCertain := earlier.How != trial.Check || slices.ContainsFunc(earlier.Code, failingCall().MatchString)
	return !isCertain && (x.isUsualLine(earlier) || !x.isUsualLine(f))
}

// isUsualLine reports whether the line of a check has also printed a message when go test has passed its test.
func (x *repeater) isUsualLine(f *Failure) bool {
	if x.firstLog == nil || f.How != trial.Check || f.Callers == nil {
		return false
	}
	log := x.firstLog
	if f.Test != x.top {
		log = log.Find(f.Test)
	}
	return log != nil && !log.HasFailed() && strings.Contains(log.Output(), f.Callers[0].Place()+": ")
}

// isOfSites reports whether the calls of the hook cause a failure, as in a test that counts allocations. The test then gets no delays.
func (x *realTest) isOfSites(ctx context.Context, is symptom, run *realRun, b baseline) bool {
	const enough = 3
	if b.failed > 0 || run.delays == nil && !run.isSurvey {
		return false
	}
	instant := slices.Clone(run.delays)
	for i := range instant {
		instant[i].Length = time.Nanosecond
	}
	failed, _ := count(is, func() *realRun { return x.runDelayed(ctx, instant) }, func(failed, runs int) bool { return failed < runs || runs == enough })
	if failed == enough {
		x.bound = 0
	}
	return failed == enough
}
