package sweep

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/disk/crash"
	"github.com/distkit/dist/internal/engine/antithesis"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search/crash/verifier"
	"github.com/distkit/dist/internal/session/account"
	"github.com/distkit/dist/internal/session/capture"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/plural"
)

// A sweep is one call of Crashes.
type sweep struct {
	t      testing.TB
	call   int    // which call in the test, from 1
	verify string // the name of verify in the table of functions
	seed   uint64
	began  time.Time

	node     verifier.Node
	keys     []string
	timeline *crash.Timeline
	scratch  string // the directory for the states that are being verified
	dirs     atomic.Int64

	assertions *antithesis.Collector
	unheard    sync.Once // logs that some assertions may be missing

	turn   sync.RWMutex // a verifier that runs alone holds it for writing
	serial atomic.Bool  // all verifiers run alone

	mu        sync.Mutex
	timeout   time.Duration // of verify
	verified  int
	groups    groups
	creation  groups          // a single group, for the states that were torn at creation
	unrelated groups          // a single group, for the states of crash.Unrelated
	isKey     map[string]bool // built at the first failure
}

// Timeouts for the time that verify spends computing and sleeping. They are variables so that tests can change them.
var (
	firstTimeout = 30 * time.Second // for the intact directory
	minTimeout   = 10 * time.Second // for the other states, unless slowdown times the intact directory's time is longer
	hungTimeout  = time.Second      // replaces minTimeout after a hang: the test has failed, and more hangs are likely
	slowdown     = time.Duration(20)
)

// progressEvery is how often a sweep reports its progress.
var progressEvery = 5 * time.Second

// Hurry shortens the times that a sweep waits, until t ends. It is for dist's own tests, which must not
// be parallel.
func Hurry(t testing.TB, hang, progress time.Duration) {
	a, b, c, d := minTimeout, hungTimeout, progressEvery, slowdown
	t.Cleanup(func() { minTimeout, hungTimeout, progressEvery, slowdown = a, b, c, d })
	minTimeout, hungTimeout, progressEvery, slowdown = hang, hang, progress, 1
}

// run verifies all states, and reports.
func (s *sweep) run(ctx context.Context) error {
	s.t.Helper()
	states, err := s.timeline.States(ctx, s.seed)
	if err != nil {
		return fmt.Errorf("no state was verified: %w", context.Cause(ctx))
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.verifyAll(ctx, abort, states)
	}()
	s.showProgress(done, len(states))
	failed := s.report()
	summary := fmt.Sprintf("%d of %s at %s (%s, %s), in %v", s.verified, plural.Of(len(states), "state"), plural.Of(s.timeline.Points(), "crash point"),
		plural.Of(s.timeline.Operations, "file operation"), plural.Of(s.timeline.Acks, "Ack"), time.Since(s.began).Round(time.Millisecond))
	if s.verified < len(states) {
		return fmt.Errorf("incomplete: verified only %s: %w", summary, context.Cause(ctx))
	}
	capture.Notef(s.t, "explore: verified %s; %d failed", summary, failed)
	torn := slices.ContainsFunc(states, func(state crash.State) bool { return state.Model == crash.Torn })
	account.Settle(s.t, owed.Tear.Item("", torn, "no write was torn"))
	return nil
}

// verifyAll verifies all states. It begins with the intact directory, which shows how long verify takes.
func (s *sweep) verifyAll(ctx context.Context, abort func(error), states []crash.State) {
	s.timeout = firstTimeout
	var usual time.Duration
	try := func(i int) {
		r, err := s.verifyInTurn(ctx, s.timeline.Tree(states[i]), s.keys[:states[i].Acks])
		if err != nil {
			abort(err)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if i == 0 && !r.Hung {
			usual = r.Took
			s.timeout = max(minTimeout, slowdown*usual)
		}
		if r.Hung {
			s.timeout = max(hungTimeout, slowdown*usual)
		}
		s.verified++
		switch because := s.excuseFor(states[i]); {
		case r.Symptom == "":
		case because == excuse.UnrelatedSync:
			s.unrelated.add("", failure{i, states[i], r})
		case because == excuse.TornAtCreation:
			s.creation.add("", failure{i, states[i], r})
		default:
			s.groups.add(cmp.Or(r.Broken, s.normalize(r.Symptom)), failure{i, states[i], r})
		}
	}
	try(0)
	var (
		next atomic.Int64
		wg   sync.WaitGroup
	)
	for range 2 * runtime.GOMAXPROCS(0) { // each verifier also waits, for its syncs and for the kernel to drop its mounts
		wg.Go(func() {
			for i := int(next.Add(1)); i < len(states) && ctx.Err() == nil; i = int(next.Add(1)) {
				try(i)
			}
		})
	}
	wg.Wait()
}

// excuseFor returns why a failure of a state would not fail the test, or nil if it would.
func (s *sweep) excuseFor(state crash.State) *excuse.Excuse {
	switch {
	case state.Model == crash.Unrelated:
		return excuse.UnrelatedSync
	case s.timeline.TornAtCreation(state):
		return excuse.TornAtCreation
	}
	return nil
}

// verifyInTurn verifies a state concurrently with others, until verifiers turn out to compete for a port or a lock outside the
// directory. Each verifier would then mistake the other for the crashed process, so from then on they run one at a time.
func (s *sweep) verifyInTurn(ctx context.Context, tree crash.Tree, acked []string) (verifier.Result, error) {
	if !s.serial.Load() {
		s.turn.RLock()
		r, err := s.verifyTree(ctx, tree, acked)
		s.turn.RUnlock()
		if err != nil || r.Broken != "" || !isTaken(r.Symptom) {
			return r, err
		}
		s.serial.Store(true)
	}
	s.turn.Lock()
	defer s.turn.Unlock()
	return s.verifyTree(ctx, tree, acked)
}

// isTaken reports whether an error, of which only the text is available, may mean that another process holds a port or a lock.
func isTaken(symptom string) bool { return taken().MatchString(symptom) }

var taken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)in use|temporarily unavailable|\block(ed|file)?\b|flock|already running|another (process|instance)`)
})

func (s *sweep) verifyTree(ctx context.Context, tree crash.Tree, acked []string) (verifier.Result, error) {
	dir := filepath.Join(s.scratch, strconv.FormatInt(s.dirs.Add(1), 10))
	defer nodefiles.RemoveAll(dir)
	if err := tree.Write(dir); err != nil {
		return verifier.Result{}, fmt.Errorf("build a crash state: %w%s", err, fullDisk(err.Error()))
	}
	output, node := s.assertions.Output(), s.node
	defer output.Close()
	node.Env = output.Env(node.Env)
	s.mu.Lock()
	job := verifier.Job{Node: &node, State: dir, Function: s.verify, Acked: acked, Timeout: s.timeout}
	s.mu.Unlock()
	r, err := verifier.Run(ctx, job)
	s.judgeAssertions(output, &r)
	if misuse.In(r.Symptom) {
		return r, fmt.Errorf("%s: %s", s.name(), r.Symptom)
	}
	if remedy := fullDisk(r.Symptom); remedy != "" { // not the store's fault
		return r, fmt.Errorf("%s: %s%s", s.name(), r.Symptom, remedy)
	}
	return r, err
}

// judgeAssertions makes the first assertion that a verifier has broken the result's symptom: other symptoms may have followed
// from it.
func (s *sweep) judgeAssertions(output *antithesis.Output, r *verifier.Result) {
	asserted, err := output.Take()
	if err != nil {
		s.unheard.Do(func() { s.t.Logf("explore: %s: %v", s.name(), err) })
	}
	for _, a := range asserted {
		if is, held := a.Sometimes(); is {
			scope.Of(s.t).Tally.Sometimes(a.String(), held)
		}
		if a.Broken() && r.Broken == "" {
			r.Detail = strings.TrimSpace(strings.Join(append(a.Evidence(), r.Symptom, r.Detail), "\n"))
			r.Symptom, r.Broken = a.Failure(), a.Message
		}
	}
}

// fullDisk returns the remedy for the text of an error that says that the disk is full, or "".
func fullDisk(text string) string {
	if !strings.Contains(text, syscall.ENOSPC.Error()) {
		return ""
	}
	return ": free some space in " + os.TempDir() + ", or set TMPDIR"
}

// showProgress reports progress until done is closed.
func (s *sweep) showProgress(done <-chan struct{}, total int) {
	s.t.Helper()
	began := time.Now()
	capture.Progress(s.t, progressEvery, done, func() string {
		s.mu.Lock()
		defer s.mu.Unlock()
		text := fmt.Sprintf("explore: %s: %d of %d states verified, %d failed", s.t.Name(), s.verified, total, s.groups.states)
		if s.verified > 0 {
			left := time.Since(began) / time.Duration(s.verified) * time.Duration(total-s.verified)
			text += fmt.Sprintf("; about %v to go", left.Round(time.Second))
		}
		return text
	})
}
