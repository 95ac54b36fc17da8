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
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/rerun"
	"github.com/distkit/dist/internal/gotest/testflag"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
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
// most verdicts are unknown, a trial was stuck when -timeout was about to expire, no fault of a search
// had any effect, or one of its actions never succeeded. It skips the test if every trial is skipped.
// docs/reference/verdicts.md lists the problems that do not fail a test.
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
			e.searcher.Known = append(e.searcher.Known, file.Signature)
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

// explorations numbers the calls of Run in a test.
var explorations scope.Counter

// An exploration is one call of Run.
type exploration struct {
	settings settings
	test     testing.TB
	dir      string // of its plans, relative to packageDir
	searcher *search.Searcher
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
	test := newTest(t, body)
	test.Instrumented = s.instrumented
	run := func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
		spec.Keep = s.keep && !spec.Replay
		return test.Run(ctx, spec, enter)
	}
	e := &exploration{settings: s, test: t, dir: planDir(name), searcher: &search.Searcher{Runner: run, Parallel: s.parallel, Overloaded: load.Overloaded}}
	if s.adaptive {
		e.searcher.Parallel, e.searcher.Most = 1, s.parallel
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
	defer func(all []string) { e.searcher.Known = all }(e.searcher.Known)
	e.searcher.Known = slices.DeleteFunc(slices.Clone(e.searcher.Known), func(s string) bool { return s == file.Signature || file.Signature == "" })
	r := e.replay(ctx, file)
	verdict, reason := r.Verdict()
	misfit := verdict == judge.Unusable && r.End.Failure.Misfit != nil
	switch {
	case misfit && r.End.Failure.Misfit.Unavailable && e.settings.skipBy != "":
		reason := fmt.Sprintf("%s is skipped because of %s: %s", path, e.settings.skipBy, r.End.Failure.Text)
		scope.Skipped(t.Name(), "this machine cannot inject the faults of a saved plan")
		if !testing.Verbose() {
			e.live(t)("%s", inert.Text(reason))
		}
		t.Skip("explore: " + inert.Text(reason))
	case misfit && r.End.Failure.Misfit.Unavailable:
		t.Errorf("explore: %s: %s\nTo skip such plans, set unavailable = \"skip\" in [fallback] or [ci] of distributed.toml.", path, inert.Text(r.End.Failure.Text))
	case misfit:
		t.Errorf("explore: %s", misfitText(path, file, r.End.Failure))
	case verdict == judge.Failed:
		if r.First != nil {
			r.First.Discard()
		}
		f := discovery{
			headline: fmt.Sprintf("the saved plan fails, after %s", plural.Either(r.Trials(), "try", "tries")),
			failure:  *r.End, plan: file.Plan, repeats: savedRepeats(file), path: path, command: e.command(path),
		}
		unshrunk := file.Repeats == "" && path == planPath(e.dir, file.Plan)
		if unshrunk && finding.Gist(file.Failure) == finding.Gist(excerpt.FirstLine(r.End.Failure.Text)) { // or it would be lost to another bug
			e.pursue(ctx, t, &f)
		}
		f.report(t)
	default:
		conclude(t, r, verdict, reason, logf(t), "replayed "+path+": "+r.Counts()+r.IdleSteps(file.Steps))
	}
}

// replay runs a saved plan until it fails, or has had its tries.
func (e *exploration) replay(ctx context.Context, file faultplan.File) *search.Tally {
	r := search.NewTally(search.Goal{Tries: file.Tries, MayMiss: len(file.Steps) == 0})
	e.searcher.Run(ctx, search.Replay{Plan: file.Plan}, r)
	return r
}

// skipKnown skips the subtest of a plan that is marked as known. If the plan does not say how it fails,
// because it is old or was written by hand, a replay has to tell.
func (e *exploration) skipKnown(ctx context.Context, t testing.TB, path string, file faultplan.File) {
	t.Helper()
	if file.Signature == "" {
		if r := e.replay(ctx, file); r.End != nil && r.End.Verdict == judge.Failed {
			e.searcher.Known = append(e.searcher.Known, r.End.Failure.Signature)
			t.Logf("explore: to avoid replaying this plan each time, add to %s: \"signature\": %q,", path, r.End.Failure.Signature)
			r.End.Discard()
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
		r     = search.NewTally(search.Goal{For: e.settings.search, MayMiss: e.settings.search == 0})
		began = time.Now()
		seed  = cmp.Or(e.settings.seed, 1)
		say   = logf(t)
	)
	if e.settings.search > 0 {
		var stop func()
		ctx, stop = untilInterrupt(ctx)
		defer stop()
		seed, say = cmp.Or(e.settings.seed, search.NewSeed(rand.Uint64())), e.live(t)
		say("searching for %v with DIST_SEED=%d, up to %s at once", e.settings.search, seed, plural.Of(e.settings.parallel, "trial"))
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < e.settings.search {
			say("-timeout leaves only %v: add -timeout=0 to search longer", max(time.Until(deadline), 0).Round(time.Second))
		}
		e.searcher.Running, stop = keepLastWords(e.command("search"))
		defer stop()
		e.searcher.Progress = func(stalled []trial.Phase) {
			elapsed := time.Since(began)
			say("elapsed: %v, %s, %.3g trials/sec%s", elapsed.Round(time.Second), r.Counts(), float64(r.Trials())/elapsed.Seconds(), activities(stalled))
		}
	}
	e.searcher.Run(ctx, search.NewRandom(seed), r)

	summary := fmt.Sprintf("%s in %v with DIST_SEED=%d", r.Counts(), time.Since(began).Round(100*time.Millisecond), seed)
	switch cause := context.Cause(ctx); {
	case r.End != nil:
	case cause == search.ErrInterrupted:
		summary += ", stopped by Ctrl-C"
	case cause == errNoTime, r.Hurried:
		summary += ", stopped just before -timeout"
	case e.settings.search == 0:
		summary += "; " + envExplore + "=1m searches for a minute"
	}
	if e.searcher.Starved() && e.searcher.Parallel < e.settings.parallel {
		summary += fmt.Sprintf("; reduced to %s at once because of timeouts", plural.Of(e.searcher.Parallel, "trial"))
	}
	e.searcher.Running = nil // from here on a plan is saved
	verdict, reason := r.Verdict()
	if verdict != judge.Failed {
		if e.settings.search == 0 {
			summary += stepLines(r.Earliest.Plan.Steps, r.Earliest.Steps) + reportLine("report", r.Earliest.Artifacts)
		}
		conclude(t, r, verdict, reason, say, summary)
		return
	}
	say("%s%s", summary, r.Details())
	f := discovery{
		headline: fmt.Sprintf("found a failure in %s and %v", plural.Of(r.Trials(), "trial"), time.Since(began).Round(100*time.Millisecond)),
		failure:  *r.End, plan: r.End.Plan, first: cmp.Or(r.First, r.End).Artifacts,
		command: fmt.Sprintf("DIST_SEED=%d %s", r.End.Plan.Seed, e.command("search")), // which runs that trial first
	}
	if e.settings.shrink != 0 {
		e.save(&f, faultplan.File{Plan: f.plan, Tries: unmeasuredTries})
		e.pursue(ctx, t, &f)
	}
	f.report(t)
}

// conclude ends a subtest in which the system has not failed.
func conclude(t testing.TB, r *search.Tally, v judge.Verdict, reason string, say func(string, ...any), summary string) {
	t.Helper()
	switch v {
	case judge.Unusable:
		t.Errorf("explore: %s:\n%s%s", reason, inert.Text(r.End.Failure.Text), reportLine("report", r.End.Artifacts))
	case judge.Skipped:
		t.Skip(reason)
	case judge.Passed:
		say("%s%s", summary, r.Details())
	default:
		t.Errorf("explore: %s\n%s%s", strings.TrimSpace(reason), summary, r.Details())
	}
}

// save saves the plan of a discovery, in place of the one that it had.
func (e *exploration) save(f *discovery, file faultplan.File) {
	file.Failure, file.Signature = excerpt.FirstLine(f.failure.Failure.Text), f.failure.Failure.Signature
	path, err := savePlan(e.dir, file, f.path)
	f.notSaved = err
	if err == nil {
		f.path, f.command = path, e.command(path)
	}
}

// pursue shrinks a failure whose plan has been saved, if the settings leave time for that.
func (e *exploration) pursue(ctx context.Context, t testing.TB, f *discovery) {
	t.Helper()
	failure := f.failure
	failure.Plan = f.plan
	budget := e.settings.shrinkBudget(failure.Result)
	if budget == 0 {
		f.unshrunk = len(f.plan.Steps) > 1 && f.path != ""
		return
	}
	ctx, stop := untilInterrupt(ctx)
	defer stop()
	say, began := e.live(t), time.Now()
	say("%s: %s", f.headline, oneLine(failure.Failure))
	if f.path != "" {
		say("saved %s; shrinking %s for at most %v, or until Ctrl-C", f.path, plural.Of(len(failure.Plan.Steps), "step"), budget)
	}

	before := e.searcher.Started()
	best := shrink.Run(ctx, e.searcher, failure, budget, func(best shrink.Result) {
		say("shrinking: elapsed: %v, %s, best: %s, failed %d of %s", time.Since(began).Round(time.Second),
			plural.Of(e.searcher.Started()-before, "trial"), plural.Of(len(best.Plan.Steps), "step"), best.Failures+1, plural.Of(best.Runs+1, "time"))
	})
	f.plan, f.shrunkFrom, f.other = best.Plan, len(failure.Plan.Steps), best.Other
	if best.Recorded != nil {
		f.failure = *best.Recorded
		if failure.Artifacts != f.first {
			failure.Discard()
		}
	}
	file := faultplan.File{Plan: best.Plan, Tries: unmeasuredTries}
	if best.Runs > 0 {
		file.Repeats, file.Tries = fmt.Sprintf("%d of %d", best.Failures, best.Runs), best.Tries
		f.repeats = fmt.Sprintf("repeats %s times; a replay tries up to %s", file.Repeats, plural.Of(file.Tries, "time"))
	} else {
		f.repeats = "shrinking ended before it could measure how often this plan fails: raise " + envShrink
	}
	e.save(f, file)
}

// unmeasuredTries is for a plan of which nothing is known but that it has failed once.
const unmeasuredTries = 20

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
