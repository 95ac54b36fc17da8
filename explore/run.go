package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/rerun"
	"github.com/distkit/dist/internal/gotest/testflag"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// Run searches for a trial in which body fails, shrinks it to the faults that matter, and saves it
// as a regression test. It is to faults what go test -fuzz is to inputs.
//
// body is one trial. It gets a new cluster from [dist.Require], may vary its configuration with [Choose],
// and usually starts a workload, calls [T.Faults], and checks the result. Trials run concurrently, so
// they must not share state.
//
// Run first replays the plans in testdata/dist/TestName, each as a subtest named after its file.
// If they pass, the subtest "search" runs one trial with a fixed seed. With DIST_EXPLORE=5m in the
// environment it runs trials for that long instead. It stops early at the first failure, at Ctrl-C, or
// shortly before -timeout. DIST_SEED sets the seed, and DIST_EXPLORE_PARALLEL the number of concurrent trials.
//
// The plan of a failure is saved immediately. A search then shrinks it for at most DIST_EXPLORE_SHRINK
// (by default 90 seconds, or up to 5 minutes for slow trials and races; with 0 it is neither saved nor shrunk).
// A plain go test shrinks only if that variable is set.
//
// To accept a failure for now, add "known": "why" to its plan. The plan is then skipped, and the search
// continues past failures with the same signature.
//
// Run also fails the test if it could not test anything: a saved plan is invalid or no longer fits body,
// most verdicts are unknown, a trial was stuck when -timeout was about to expire, or no fault of a search
// had any effect. It skips the test if every trial is skipped. docs/reference/verdicts.md lists the
// problems that do not fail a test.
//
// Call Run once per test or subtest. docs/tutorial.md has a complete example.
func Run(t testing.TB, body func(t *T)) {
	t.Helper()
	e, err := newExploration(t, body)
	if err != nil {
		t.Fatalf("explore.Run: %v", err)
	}
	if interrupted.Load() {
		t.Skip("explore: interrupted")
	}
	files, err := planFiles(e.dir)
	if err != nil {
		t.Fatalf("explore.Run: list the saved plans: %v", err)
	}
	for _, path := range files {
		if file, err := readPlan(path); err == nil && file.Known != "" && file.Signature != "" {
			e.known = append(e.known, file.Signature)
		}
	}
	var names []string
	ok, selected, skips := true, 0, 0
	sub := func(name string, f func(testing.TB)) {
		t.Helper()
		names = append(names, name)
		ok = subtest(t, name, func(t testing.TB) {
			t.Helper()
			selected++
			defer func() {
				if t.Skipped() {
					skips++
				}
			}()
			f(t)
		}) && ok
	}
	for _, file := range files {
		sub(planName(file), func(t testing.TB) { t.Helper(); e.replaySaved(t, file) })
	}
	if ok {
		sub("search", e.search)
	}
	// -run=/x is meant for whichever tests have such a subtest, but -run=TestThis/x is a mistake.
	top, _, _ := strings.Cut(t.Name(), "/")
	switch {
	case selected == 0 && strings.Contains(testflag.Value("run"), top):
		t.Errorf("explore.Run: nothing was tested: -run and -skip select none of the subtests of %s: %s", t.Name(), strings.Join(names, ", "))
	case selected == skips && !t.Failed():
		t.Skip("explore: no trial ran to completion")
	}
}

// subtest runs f as a subtest if t can have one, and reports whether it has not failed.
func subtest(t testing.TB, name string, f func(testing.TB)) bool {
	t.Helper()
	if t, ok := t.(*testing.T); ok {
		return t.Run(name, func(t *testing.T) { t.Helper(); f(t) })
	}
	f(t)
	return !t.Failed()
}

var (
	explorations scope.Counter // the calls of Run in a test
	interrupted  atomic.Bool   // by ^C, which is also meant for the searches that would follow
)

// An exploration is one call of Run.
type exploration struct {
	settings settings
	test     testing.TB
	dir      string // of its plans, relative to packageDir
	searcher *searcher
	known    []string // the signatures of the failures that its trials go past; changed only while none runs
}

func newExploration(t testing.TB, body func(*T)) (*exploration, error) {
	if _, nested := t.(*T); nested {
		return nil, errors.New("called inside a trial: call it from the test")
	}
	if body == nil {
		return nil, errors.New("the function is nil")
	}
	name := t.Name()
	if explorations.Next(t) > 1 {
		return nil, errors.New("called twice in one test, so both calls would share a directory of plans: give each call its own subtest")
	}
	replayed.Store(filepath.ToSlash(planDir(name)), true)
	s, err := readSettings()
	if err != nil {
		return nil, err
	}
	if s.search > 0 {
		bypassTestCache()
	}
	e, files := &exploration{settings: s, test: t, dir: planDir(name)}, new(fileDraw)
	run := func(ctx context.Context, sp spec) outcome {
		sp.files, sp.keep, sp.known = files, s.keep && !sp.replay, e.known
		sp.instrumented = s.instrumented
		return runTrial(ctx, t, sp, body)
	}
	e.searcher = &searcher{run: run, parallel: s.parallel, preempts: s.instrumented, overloaded: load.Overloaded}
	if s.adaptive {
		e.searcher.parallel, e.searcher.most = 1, s.parallel
	}
	return e, nil
}

// replaySaved is the subtest of a saved plan.
func (e *exploration) replaySaved(t testing.TB, path string) {
	t.Helper()
	file, err := readPlan(path)
	if err != nil {
		t.Errorf("explore: %v", err)
		return
	}
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	if file.Known != "" {
		e.skipKnown(ctx, t, path, file)
	}
	// One anomaly can have two causes. This plan's has not been accepted, whatever others say.
	defer func(all []string) { e.known = all }(e.known)
	e.known = slices.DeleteFunc(slices.Clone(e.known), func(s string) bool { return s == file.Signature || file.Signature == "" })
	var r tally
	e.searcher.replay(ctx, &r, file.Plan, file.Tries)
	verdict, reason := r.judge(series{tries: file.Tries, single: len(file.Steps) == 0})
	switch {
	case r.end != nil && r.end.unavailable && e.settings.skipBy != "":
		reason := fmt.Sprintf("%s is skipped because of %s: %s", path, e.settings.skipBy, r.end.failure)
		scope.Skipped(t.Name(), "this machine cannot inject the faults of a saved plan")
		if !testing.Verbose() {
			e.live(t)("%s", inert.Text(reason))
		}
		t.Skip("explore: " + inert.Text(reason))
	case r.end != nil && r.end.unavailable:
		t.Errorf("explore: %s: %s\nTo skip such plans, set unavailable = \"skip\" in [fallback] or [ci] of distributed.toml.", path, inert.Text(r.end.failure))
	case r.end != nil && r.end.misfit:
		t.Errorf("explore: %s", misfitText(path, file, r.end.failure))
	case verdict == failed:
		if r.first != nil {
			discard(*r.first)
		}
		f := discovery{
			headline: fmt.Sprintf("the saved plan fails, after %s", plural.Either(r.trials(), "try", "tries")),
			failure:  *r.end, plan: file.Plan, repeats: savedRepeats(file), path: path, command: e.command(path),
		}
		unshrunk := file.Repeats == "" && path == planPath(e.dir, file.Plan)
		if unshrunk && finding.Gist(file.Failure) == finding.Gist(excerpt.FirstLine(r.end.failure)) { // or it would be lost to another bug
			e.pursue(ctx, t, &f)
		}
		f.report(t)
	default:
		conclude(t, &r, verdict, reason, logf(t), "replayed "+path+": "+r.counts()+r.idleSteps(file.Steps))
	}
}

// skipKnown skips the subtest of a plan that is marked as known. If the plan does not say how it fails,
// because it is old or was written by hand, a replay has to tell.
func (e *exploration) skipKnown(ctx context.Context, t testing.TB, path string, file faultplan.File) {
	t.Helper()
	if file.Signature == "" {
		var r tally
		if e.searcher.replay(ctx, &r, file.Plan, file.Tries); r.end != nil && r.end.verdict == failed {
			e.known = append(e.known, r.end.signature)
			t.Logf("explore: to avoid replaying this plan each time, add to %s: \"signature\": %q,", path, r.end.signature)
			discard(*r.end)
		}
	}
	scope.Skipped(t.Name(), "the failure of a saved plan is known")
	t.Skipf("explore: %s is a known failure: %s", path, inert.Line(file.Known))
}

// search is the subtest of new trials.
func (e *exploration) search(t testing.TB) {
	t.Helper()
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	var (
		r     tally
		began = time.Now()
		seed  = cmp.Or(e.settings.seed, 1)
		say   = logf(t)
	)
	if e.settings.search > 0 {
		var stop func()
		ctx, stop = untilInterrupt(ctx)
		defer stop()
		seed, say = cmp.Or(e.settings.seed, newSeed(rand.Uint64())), e.live(t)
		say("searching for %v with DIST_SEED=%d, up to %s at once", e.settings.search, seed, plural.Of(e.settings.parallel, "trial"))
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < e.settings.search {
			say("-timeout leaves only %v: add -timeout=0 to search longer", max(time.Until(deadline), 0).Round(time.Second))
		}
		e.searcher.running, stop = keepLastWords(e.command("search"))
		defer stop()
		e.searcher.progress = func(stalled string) {
			elapsed := time.Since(began)
			say("elapsed: %v, %s, %.3g trials/sec%s", elapsed.Round(time.Second), r.counts(), float64(r.trials())/elapsed.Seconds(), stalled)
		}
	}
	e.searcher.find(ctx, &r, seed, began.Add(e.settings.search))

	summary := fmt.Sprintf("%s in %v with DIST_SEED=%d", r.counts(), time.Since(began).Round(100*time.Millisecond), seed)
	switch cause := context.Cause(ctx); {
	case r.end != nil:
	case cause == errInterrupted:
		summary += ", stopped by Ctrl-C"
	case cause == errNoTime, r.hurried:
		summary += ", stopped just before -timeout"
	case e.settings.search == 0:
		summary += "; " + envExplore + "=1m searches for a minute"
	}
	if e.searcher.starved && e.searcher.parallel < e.settings.parallel {
		summary += fmt.Sprintf("; reduced to %s at once because of timeouts", plural.Of(e.searcher.parallel, "trial"))
	}
	e.searcher.running = nil // from here on a plan is saved
	verdict, reason := r.judge(series{single: e.settings.search == 0, interrupted: context.Cause(ctx) == errInterrupted})
	if verdict != failed {
		if e.settings.search == 0 {
			summary += stepLines(r.earliest.plan.Steps, r.earliest.missed) + reportLine("report", r.earliest.artifacts)
		}
		conclude(t, &r, verdict, reason, say, summary)
		return
	}
	say("%s%s", summary, r.details())
	f := discovery{
		headline: fmt.Sprintf("found a failure in %s and %v", plural.Of(r.trials(), "trial"), time.Since(began).Round(100*time.Millisecond)),
		failure:  *r.end, plan: r.end.plan, first: cmp.Or(r.first, r.end).artifacts,
		command: fmt.Sprintf("DIST_SEED=%d %s", r.end.plan.Seed, e.command("search")), // which runs that trial first
	}
	if e.settings.shrink != 0 {
		e.save(&f, faultplan.File{Plan: f.plan, Tries: unmeasuredTries})
		e.pursue(ctx, t, &f)
	}
	f.report(t)
}

// conclude ends a subtest in which the system has not failed.
func conclude(t testing.TB, r *tally, v verdict, reason string, say func(string, ...any), summary string) {
	t.Helper()
	switch v {
	case unusable:
		t.Errorf("explore: %s:\n%s%s", reason, inert.Text(r.end.failure), reportLine("report", r.end.artifacts))
	case skipped:
		t.Skip(reason)
	case passed:
		say("%s%s", summary, r.details())
	default:
		t.Errorf("explore: %s\n%s%s", strings.TrimSpace(reason), summary, r.details())
	}
}

// save saves the plan of a discovery, in place of the one that it had.
func (e *exploration) save(f *discovery, file faultplan.File) {
	file.Failure, file.Signature = excerpt.FirstLine(f.failure.failure), f.failure.signature
	path, err := savePlan(e.dir, file, f.path)
	if f.notSaved = err; err == nil {
		f.path, f.command = path, e.command(path)
	}
}

// pursue shrinks a failure whose plan has been saved, if the settings leave time for that.
func (e *exploration) pursue(ctx context.Context, t testing.TB, f *discovery) {
	t.Helper()
	failure, budget := f.failure, e.settings.shrinkBudget(f.plan, e.searcher.latest)
	if failure.plan = f.plan; budget == 0 {
		f.unshrunk = len(f.plan.Steps) > 1 && f.path != ""
		return
	}
	ctx, stop := untilInterrupt(ctx)
	defer stop()
	say, began := e.live(t), time.Now()
	say("%s: %s", f.headline, failure.summary())
	if f.path != "" {
		say("saved %s; shrinking %s for at most %v, or until Ctrl-C", f.path, plural.Of(len(failure.plan.Steps), "step"), budget)
	}

	k, before := newShrinker(e.searcher, failure), e.searcher.started
	e.searcher.progress = func(string) {
		c := k.leader()
		say("shrinking: elapsed: %v, %s, best: %s, failed %d of %s", time.Since(began).Round(time.Second),
			plural.Of(e.searcher.started-before, "trial"), plural.Of(len(c.plan.Steps), "step"), c.failures, plural.Of(c.runs, "time"))
	}
	c := k.shrink(ctx, budget)
	f.plan, f.shrunkFrom, f.other = c.plan, len(failure.plan.Steps), k.other
	if c.recorded != nil {
		f.failure = *c.recorded
		if failure.artifacts != f.first {
			discard(failure)
		}
	}
	file := faultplan.File{Plan: c.plan, Tries: unmeasuredTries}
	if failures, runs := c.repeats(); runs > 0 {
		file.Repeats, file.Tries = fmt.Sprintf("%d of %d", failures, runs), triesFor(failures, runs)
		f.repeats = fmt.Sprintf("repeats %s times; a replay tries up to %s", file.Repeats, plural.Of(file.Tries, "time"))
	} else {
		f.repeats = "shrinking ended before it could measure how often this plan fails: raise " + envShrink
	}
	e.save(f, file)
}

// unmeasuredTries is for a plan of which nothing is known but that it has failed once.
const unmeasuredTries = 20

// untilInterrupt returns a context that ends at ^C.
func untilInterrupt(ctx context.Context) (_ context.Context, stop func()) {
	ctx, release := interruptible(ctx)
	return ctx, func() {
		if context.Cause(ctx) == errInterrupted {
			interrupted.Store(true)
		}
		release()
	}
}

// logf returns a function that adds to the test's log.
func logf(t testing.TB) func(format string, args ...any) {
	return func(format string, args ...any) {
		t.Helper()
		t.Logf("explore: "+format, args...)
	}
}

// live returns a function that prints at once. Without -v, a test's log appears only if it fails, in the end.
func (e *exploration) live(t testing.TB) func(format string, args ...any) {
	return func(format string, args ...any) {
		text := "explore: " + e.test.Name() + ": " + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n    ")
		if testing.Verbose() {
			fmt.Fprintln(t.Output(), text)
		} else {
			fmt.Fprintln(os.Stderr, text)
		}
	}
}

// command returns the command that runs only the subtest of a plan.
func (e *exploration) command(path string) string {
	if _, ok := e.test.(*testing.T); !ok {
		return rerun.Command(e.test.Name())
	}
	return rerun.Command(e.test.Name() + "/" + planName(path))
}
