package crash

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// A sweep is one call of Crashes or DiskErrors.
type sweep struct {
	t              testing.TB
	call           int    // which call in the test, from 1
	fill, verify   string // their names in the table of functions
	seed           uint64
	all            bool // nothing is left out
	began          time.Time
	evidenceOfWays func(applies func(fileop.Way) bool) evidence.List // see DiskErrors

	node       verifier.Node
	filled     *take // on the node, without an error
	fillTook   time.Duration
	concurrent bool   // several goroutines of fill have called Ack
	scratch    string // the directory for states and records
	paths      atomic.Int64

	assertions *antithesis.Collector
	unheard    sync.Once // logs that some assertions may be missing

	turn   sync.RWMutex // a verifier that runs alone holds it for writing
	serial atomic.Bool  // all verifiers run alone

	mu       sync.Mutex
	usual    time.Duration // how long verify takes on the intact directory
	timeout  time.Duration // of verify
	seen     map[identity]bool
	releases []func()
	results
}

// results are what a sweep has found so far.
type results struct {
	points            int // crash points
	planned, verified int // states
	byModel           [crashstate.Models]int
	runs, ran         int // with an error
	recovered         int // kinds of recoveries

	groups  groups
	excused map[*excuse.Excuse]*groups
	isKey   map[string]bool // built at the first failure

	notes         []string // lines of the summary
	leftOut       []string
	evidenceItems evidence.List
}

func (s *sweep) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// Timeouts for the time that verify spends computing and sleeping. They are variables so that tests can change them.
var (
	firstTimeout  = 30 * time.Second // for the intact directory
	recordTimeout = 30 * time.Second // the least for the recording of a recovery
	minTimeout    = 10 * time.Second // for the other states, unless slowdown times the intact directory's time is longer
	hungTimeout   = time.Second      // replaces minTimeout after a hang: the test has failed, and more hangs are likely
	slowdown      = time.Duration(20)
)

// progressEvery is how often a sweep reports its progress.
var progressEvery = 5 * time.Second

// Hurry shortens the times that a sweep waits, until t ends. It is for dist's own tests, which must not
// be parallel.
func Hurry(t testing.TB, hang, progress time.Duration) {
	a, b, c, d, e := minTimeout, hungTimeout, recordTimeout, progressEvery, slowdown
	t.Cleanup(func() { minTimeout, hungTimeout, recordTimeout, progressEvery, slowdown = a, b, c, d, e })
	minTimeout, hungTimeout, recordTimeout, progressEvery, slowdown = hang, hang, hang, progress, 1
}

// watch calls explore, shows its progress, and reports.
func (s *sweep) watch(ctx context.Context, explore func(*sweep, context.Context) error) (err error) {
	s.t.Helper()
	done, began := make(chan struct{}), time.Now()
	go func() {
		defer close(done)
		if err = explore(s, ctx); err == nil && s.groups.states == 0 {
			err = s.testVerify(ctx)
		}
	}()
	capture.Progress(s.t, progressEvery, done, func() string { return s.progress(time.Since(began)) })
	summary := fmt.Sprintf("%d of %s at %s (%s, %s), in %v", s.verified, plural.Of(s.planned, "state"), plural.Of(s.points, "crash point"),
		plural.Of(s.filled.Operations, "file operation"), plural.Of(s.filled.Acks, "Ack"), time.Since(s.began).Round(time.Millisecond))
	if err != nil {
		s.report()
		return fmt.Errorf("incomplete: verified only %s: %w", summary, cmp.Or(context.Cause(ctx), err))
	}
	if s.leftOut != nil {
		s.notes = append(s.notes, fmt.Sprintf("left out: %s; %s=%s runs all", strings.Join(s.leftOut, ", "), envCrash, everything))
	}
	statistics := "\n" + strings.Join(s.notes, "\n")
	if s.groups.states > 0 && !capture.WantsDetails(s.t) { // they would distract from the failure
		statistics = ""
	}
	capture.Notef(s.t, "explore: verified %s; %d failed%s", summary, s.groups.states, statistics)
	s.report()
	if s.settle() {
		claim := fmt.Sprintf("%s passes on %s that a crash can leave", s.name(), plural.Of(s.verified, "state"))
		if s.toreNothing() {
			claim += ", none with a write torn at a sector boundary"
		}
		capture.Notef(s.t, "explore: %v", result.Pass(claim, s.more()))
	}
	return nil
}

// toreNothing reports whether a sweep of Crashes has had no write to tear. DiskErrors tears none anyway.
func (s *sweep) toreNothing() bool { return s.runs == 0 && s.byModel[crashstate.Torn] == 0 }

// more returns the one thing that would test more than a sweep that has passed.
func (s *sweep) more() string {
	switch {
	case s.toreNothing():
		return "have fill write values of over 512 bytes"
	case s.leftOut != nil:
		return scope.Identify(s.t).Command().With(envCrash, everything).String()
	case s.runs == 0:
		return "make the store's file operations fail with explore.DiskErrors"
	}
	return "have fill use more of the store, such as its compaction"
}

func (s *sweep) progress(elapsed time.Duration) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	done, total, what := s.verified, s.planned, "states verified"
	if s.runs > 0 {
		done, total, what = s.ran, s.runs, "errors tried"
	}
	text := fmt.Sprintf("explore: %s: %d of %d %s, %d failed", s.t.Name(), done, total, what, s.groups.states)
	if done > 0 {
		text += fmt.Sprintf("; about %v to go", (elapsed / time.Duration(done) * time.Duration(total-done)).Round(time.Second))
	}
	return text
}

// noteModels says how many recoveries the sweep has broken, and how many states each of its models has given.
func (s *sweep) noteModels(used func(crashstate.Model) bool) {
	var counts []string
	for m := range crashstate.Models {
		if used(m) || s.byModel[m] > 0 {
			counts = append(counts, fmt.Sprintf("%v %d", m, s.byModel[m]))
		}
	}
	s.notes = append(s.notes, "recoveries: "+plural.Of(s.recovered, "kind"), "states by model: "+strings.Join(counts, ", "))
}

// inParallel calls f with the numbers below n, and returns the first error, which ends the other calls.
func inParallel(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	var (
		next atomic.Int64
		wg   sync.WaitGroup
	)
	for range 2 * runtime.GOMAXPROCS(0) { // each verifier also waits, for its syncs and for the kernel to drop its mounts
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := f(ctx, i); err != nil {
					abort(err)
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}
