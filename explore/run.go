package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/account"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/text/inert"
)

// Run searches for a trial in which body fails, shrinks it to the faults that matter, and saves it
// as a regression test. It is to faults what go test -fuzz is to inputs.
//
// body is one trial. It gets a new cluster from [dist.Require], may vary its configuration with [Choose],
// and usually starts a workload, calls [T.Faults], and checks the result. Trials run concurrently, so
// they must not share state.
//
// Run first replays the plans in testdata/dist/TestName, each as a subtest named after its file. If they pass, the
// subtest "search" runs one trial with a fixed seed. With DIST_EXPLORE=5m in the environment it runs trials for
// that long instead. It stops early at the first failure, at Ctrl-C, or shortly before -timeout. DIST_SEED sets the
// seed, and DIST_EXPLORE_PARALLEL the number of concurrent trials. With DIST_EXPLORE_FAILURES=10, the search
// continues until it has found ten different failures. To search on many machines, see docs/reference/shards.md.
//
// The plan of a failure is saved immediately. A search then shrinks it for at most DIST_EXPLORE_SHRINK (by default
// 90 seconds, or up to 5 minutes for slow trials and races; with 0 the plan is neither saved nor shrunk). Unless
// that variable is set, a plain go test does not shrink: it only checks whether the failure repeats, and whether it
// needs faults.
//
// With the word simulate in the test's directive, or with DIST_SIMULATE=on, the trials run in a deterministic simulation, and
// a saved plan repeats its failure exactly. The whole test then runs again for each trial. See docs/simulation.md.
//
// To accept a failure for now, add "known": "why" to its plan. The plan is then expected to fail, and the
// search continues past that failure.
//
// Run also fails the test if it could not test anything: a saved plan is invalid or no longer fits body,
// most verdicts are unknown, a trial was stuck when -timeout was about to expire, no fault of a search
// had any effect, or one of its actions never succeeded. It skips the test if every trial is skipped.
// It prints a line "not covered: …" for whatever else it could not exercise; with DIST_STRICT=1, that fails the test too.
// docs/reference/verdicts.md lists these gaps, and the problems that do not fail a test.
//
// Call Run once per test or subtest. docs/tutorial.md has a complete example.
func Run(t testing.TB, body func(t *T)) {
	t.Helper()
	e, err := newExploration(t, body)
	if err != nil {
		t.Fatalf("explore.Run: %v", err)
	}
	if guest != nil {
		guest.Run(e.harness)
		return
	}
	simulation.Decide(e.id.Top)
	searched.Store(e.id.Top, true)
	if e.settings.search > 0 {
		inputs.Uncache() // a search runs new trials each time, even with the same seed
	}
	if interrupted.Load() {
		account.Report(t, owed.List{shard.Skipped("Ctrl-C has ended an earlier one")})
		t.Skip("explore: interrupted")
	}
	_, file, line, _ := runtime.Caller(1)
	call := shard.Call{Name: t.Name(), At: fmt.Sprintf("%s:%d", filepath.Base(file), line)}
	call.Test, call.Flags = e.id.Selector()
	if shard.Enlist(call) {
		if err := e.prebuild(); err != nil {
			t.Fatalf("explore.Run: %v", err)
		}
		t.Skip("explore: only listed")
	}
	if err := e.simulate(); err != nil {
		t.Fatalf("explore.Run: %v", err)
	}
	e.shard.open(e)
	plans := e.load()
	var names []string
	parts := subtests{t: t}
	selected, skips := 0, 0
	sub := func(name string, f func(testing.TB)) {
		t.Helper()
		names = append(names, name)
		parts.run(name, func(t testing.TB) {
			t.Helper()
			selected++
			defer func() {
				if t.Skipped() {
					skips++
				}
			}()
			f(t)
		})
	}
	for _, p := range plans {
		sub(p.Name(), func(t testing.TB) { t.Helper(); e.replaySaved(t, p) })
	}
	if !e.blocked && e.failures < e.settings.failures {
		sub("search", e.search)
	}
	e.reviewMarks()
	if skips < selected { // otherwise the test does not claim to pass
		e.owed = e.owed.With(e.skipped...)
	}
	e.shard.finish()
	parts.finish()
	e.reportGaps()
	// Tools such as gotestsum rerun only the subtests that failed, and a new search may pass. So also fail the subtest
	// that will replay each new plan.
	for _, p := range e.added {
		sub(p.Name(), func(t testing.TB) {
			t.Helper()
			t.Error("explore: from now on, this subtest replays the failure above")
		})
	}
	// -run=/x may be meant for other tests that have such a subtest, but -run=TestThis/x is a mistake.
	top, _, _ := strings.Cut(t.Name(), "/")
	switch {
	case selected == 0 && strings.Contains(testflag.Value("run"), top):
		t.Errorf("explore.Run: nothing was tested: -run and -skip select none of the subtests of %s: %s", t.Name(), strings.Join(names, ", "))
	case selected == skips && !t.Failed():
		t.Skip("explore: every trial was skipped, or had a known failure")
	}
}

// explorations counts the calls to Run in each test.
var explorations scope.Counter

// An exploration is one call of Run, or one ordinary test in simulation.
type exploration struct {
	settings  settings
	test      testing.TB
	id        scope.ID
	corpus    corpus.Corpus
	harness   harness.Test
	searcher  *search.Searcher
	real      *search.Searcher // for real processes, if searcher simulates them; otherwise nil
	simulator *sim.Simulator   // likewise

	isOrdinary bool
	word       simulation.Word
	listing    string // why the test is not simulated although all were to be; see fallBack

	marks   []*corpus.Entry          // the marks: saved plans whose failure is marked "known"
	struck  sync.Map                 // the set of marks whose failure has occurred in some trial
	doubted sync.Map                 // likewise; see doubtedMarks
	replays map[string]*search.Tally // the result of each replay, by the path of the plan
	added   []*corpus.Entry          // the plans that this call saved for new failures
	blocked bool                     // skip the search: it would only repeat an error from a replay

	reported finding.Set // the failures reported so far, and their symptoms
	failures int         // the number of distinct failures reported
	owed     owed.List   // by the replays and the search together
	skipped  owed.List   // the saved plans whose trials have skipped themselves
	shard    shardFile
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
	replayed.Store(filepath.ToSlash(corpus.Dir(name)), true)
	s, err := readSettings()
	if err != nil {
		return nil, err
	}
	test := newTest(t, body)
	id := scope.Identify(t)
	test.Instrumented = s.instrumented
	word := simulation.WordOf(scope.Planned(id.Top))
	test.Simulable = word != simulation.NoWord || s.simulate.SelectsSearches()
	e := &exploration{
		settings: s, test: t, harness: test, id: id, word: word, replays: make(map[string]*search.Tally),
		corpus:   corpus.Corpus{Base: source.WorkDir, Dir: filepath.Join(packageHome().dir, corpus.Dir(name))},
		searcher: &search.Searcher{Parallel: s.parallel, Overloaded: load.Overloaded},
	}
	e.searcher.Runner = e.observed(test.Run)
	if s.adaptive {
		e.searcher.Parallel, e.searcher.Most = 1, s.parallel
	}
	return e, nil
}

// observed adds to a Runner what all trials of the exploration need.
func (e *exploration) observed(run trial.Runner) trial.Runner {
	return func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
		spec.Keep = e.settings.keep && !spec.Replay
		r := run(ctx, spec, enter)
		e.noteStruck(r)
		return r
	}
}

// conclude reports the verdict of a subtest in which the system under test did not fail.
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

// logf returns a function that adds to the test's log.
func logf(t testing.TB) func(format string, args ...any) {
	return func(format string, args ...any) {
		t.Helper()
		t.Logf("explore: "+format, args...)
	}
}

// live returns a function that prints immediately. Without -v, a test's log appears only at the end, and only if
// the test fails.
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

// command returns the command that runs only one subtest of a search, or the ordinary test.
func (e *exploration) command(subtest string) string {
	command := rerun.Command(e.test.Name() + "/" + subtest)
	if e.isOrdinary {
		command = e.simulator.Command()
	} else if _, ok := e.test.(*testing.T); !ok {
		command = e.id.Command()
	}
	if e.settings.simulate != "" {
		return fmt.Sprintf("%s=%s %s", simulation.Env, e.settings.simulate, command)
	}
	return command
}
