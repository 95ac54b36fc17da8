package crash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// Errors are the failures that DiskErrors injects.
type Errors struct {
	Ways []fileop.Way
	// NoRestart says that the store is never restarted on what a failed sync has left in the page cache.
	NoRestart bool
	// EvidenceItems returns the items for the ways that the test has named, given which ways apply to some operation.
	EvidenceItems func(applies func(fileop.Way) bool) evidence.List
}

// DiskErrors does what explore.DiskErrors describes, until ctx ends. It fails t for the failures of verify, and returns any other
// error.
func DiskErrors(ctx context.Context, t testing.TB, store Store, errs Errors) error {
	t.Helper()
	return run(ctx, t, store, func(s *sweep, ctx context.Context) error {
		s.evidenceOfWays = errs.EvidenceItems
		s.requireWays(s.filled)
		return s.diskErrors(ctx, errs)
	})
}

// Each error takes a whole run of fill, so their number must not grow with its length.
const (
	errorsPerKind = 2
	minErrors     = 100
)

// How many states DiskErrors looks at for recoveries, how many of those it records, and how many errors they get in all.
const (
	recoveryStates     = 48
	recoveryRecordings = 8
	recoveryErrors     = 50
)

// A reaction is what a store has done after an error.
type reaction int

const (
	missed reaction = iota // it has not made the operation this time
	wentOn
	stopped
	gaveUp // fill has returned an error between its first and its last Ack
	hung
	reactions
)

func (s *sweep) diskErrors(ctx context.Context, errs Errors) error {
	intact := s.filled.probes([]crashstate.State{s.filled.Final()})
	s.plan(intact)
	s.points = 1
	if err := s.check(ctx, intact[0]); err != nil || !intact[0].passed {
		return err
	}
	if works, err := s.fillAgain(ctx); !works {
		return err
	}
	targets := s.filled.Targets(errs.Ways)
	// The first and the last operations of a kind have little to lose before or after them.
	rand.New(rand.NewPCG(s.seed, 0)).Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	targets, kinds := diverse(targets, func(t crashstate.Target) string { return t.Kind })
	targets = atMost(s, max(minErrors, errorsPerKind*kinds), targets, "errors")
	runs, err := s.injectAll(ctx, targets)
	if err != nil {
		return err
	}
	counts := countReactions(runs)
	if counts[missed] == len(targets) {
		return errors.New("not checked: no file operation could be made to fail in the ways that were asked for")
	}
	s.noteReactions(len(targets), kinds, counts)
	if !errs.NoRestart {
		var left []*probe
		for _, run := range runs {
			if run.left != nil {
				left = append(left, run.left)
			}
		}
		err = s.restart(ctx, left)
	}
	if err == nil {
		err = s.failRecoveries(ctx, errs.Ways)
	}
	s.noteModels(func(m crashstate.Model) bool { return m <= crashstate.Names || m == crashstate.Recovery })
	if !s.all {
		s.leftOut = append(s.leftOut, "the crash points long after an error")
	}
	return err
}

// requireWays notes which of the ways that the test has named apply to an operation of fill, or of a recovery.
func (s *sweep) requireWays(t *take) {
	s.evidenceItems = append(s.evidenceItems, s.evidenceOfWays(func(way fileop.Way) bool { return t.Targets([]fileop.Way{way}) != nil })...)
}

func (s *sweep) noteReactions(runs, kinds int, counts [reactions]int) {
	s.notes = append(s.notes, fmt.Sprintf("errors: %s for %s; fill went on to an Ack in %d, made no further Ack in %d, hung in %d, and did not reach the operation chosen to fail in %d",
		plural.Of(runs, "run"), plural.Of(kinds, "kind"), counts[wentOn], counts[stopped]+counts[gaveUp], counts[hung], counts[missed]))
	if counts[wentOn] == 0 {
		s.notes = append(s.notes, "note: unless the store refuses all writes after an error, make fill go on, as an application would")
	}
	s.evidenceItems = append(s.evidenceItems,
		evidence.DiskError.Item("miss", !tooManyMissed(counts[missed], runs), evidence.Chance, fmt.Sprintf("%d of %d errors were not injected, because fill did not repeat the operations that they targeted", counts[missed], runs)),
		evidence.DiskError.Item("stop", counts[gaveUp] <= counts[wentOn], evidence.Always, fmt.Sprintf("fill returned %s, and acknowledged no write after them", plural.Of(counts[gaveUp], "error"))))
}

// inspect verifies probes for the sake of their recoveries. It does not report their failures, which need no further error or crash.
func (s *sweep) inspect(ctx context.Context, probes []*probe) error {
	return inParallel(ctx, len(probes), func(ctx context.Context, i int) error {
		probes[i].inspected = true
		_, err := s.try(ctx, probes[i])
		return err
	})
}

// restart runs verify on what a failed sync has left in the page cache, and cuts the power after its Acks. A store that has
// stopped at the error can still lose data, if its next process trusts the pages that will never be written.
func (s *sweep) restart(ctx context.Context, probes []*probe) error {
	if err := s.inspect(ctx, probes); err != nil {
		return err
	}
	takes, err := s.recoveries(ctx, probes, len(probes))
	if err != nil {
		return err
	}
	var second []*probe
	for _, t := range takes {
		second = append(second, s.novel(t.probes(t.AfterAcks(s.all)))...)
	}
	s.plan(second)
	return s.checkAll(ctx, second)
}

// failRecoveries makes the operations of verify fail, as on a disk that is still full after a restart.
func (s *sweep) failRecoveries(ctx context.Context, ways []fileop.Way) error {
	states, err := s.filled.States(ctx, s.seed)
	if err != nil {
		return err
	}
	probes := slices.DeleteFunc(s.filled.probes(append(states, s.filled.Doubtful(s.seed)...)), func(p *probe) bool { return !s.hasDataToRecover(p) })
	probes, kinds := diverse(richestFirst(probes), (*probe).kind)
	probes, _ = diverse(probes[:kinds], func(p *probe) crashstate.Model { return p.state.Model })
	probes = atMost(s, recoveryStates, probes, "kinds of states to recover from")
	if err := s.inspect(ctx, probes); err != nil {
		return err
	}
	takes, err := s.recoveries(ctx, probes, recoveryRecordings)
	if err != nil {
		return err
	}
	type target struct {
		crashstate.Target
		in      *take
		control *control
	}
	var targets []target
	for _, t := range takes {
		s.requireWays(t)
		c := &control{take: t}
		for _, at := range t.Targets(ways) {
			targets = append(targets, target{at, t, c})
		}
	}
	targets, kinds = diverse(targets, func(t target) [2]string { return [2]string{t.Kind, t.in.after.changes} })
	targets, _ = diverse(targets, func(t target) string { return t.Kind })
	targets = atMost(s, min(recoveryErrors, errorsPerKind*kinds), targets, "errors in a recovery")
	s.locked(func() { s.runs += len(targets) })
	return inParallel(ctx, len(targets), func(ctx context.Context, i int) error {
		defer s.locked(func() { s.ran++ })
		at := targets[i]
		t, _, err := s.recoverWith(ctx, at.in.after, at.Failure, afterError(at.in.took))
		if err != nil {
			return err
		}
		passed, err := s.checkAfterError(ctx, t, at.control)
		if passed {
			t.release()
		}
		return err
	})
}

// fillWith runs fill in a new process, on the directory that it began with.
func (s *sweep) fillWith(ctx context.Context, f fileop.Failure, timeout time.Duration) (*take, verifier.Result, error) {
	keys := s.newPath()
	file, r, err := s.record(ctx, s.filled.Initial(), setup{keys, f}, verifier.Call{Function: s.fill, Argument: struct{}{}}, timeout)
	if err != nil {
		return nil, r, err
	}
	t, err := s.load(file, keys, nil)
	return t, r, err
}

// fillAgain makes sure that fill works away from its node. Later, any failure would pass for its answer to an error. If an
// overloaded machine keeps it from finding out, it returns no error.
func (s *sweep) fillAgain(ctx context.Context) (works bool, _ error) {
	var a attempt
	timeout := max(firstTimeout, slowdown*s.fillTook)
	fill := func() { a.take, a.Result, a.err = s.fillWith(ctx, fileop.Failure{}, timeout) }
	if fill(); a.mayBeLoad() && s.starves(timeout, fill) && a.mayBeLoad() && ctx.Err() == nil {
		s.requireLoad("fill could not be recorded again, so no error was injected")
		return false, nil
	}
	ackedNothing := a.err == nil && a.take.Acks == 0
	if a.Symptom != "" || ackedNothing {
		return false, fmt.Errorf("fill fails or acknowledges nothing in a new process, without any error: it must not depend on the node's variables or on an earlier run: %s", cmp.Or(excerpt.FirstLine(a.Symptom), "it did not call Ack"))
	}
	s.fillTook = max(s.fillTook, a.Took)
	return a.err == nil, a.err
}

// afterError returns the timeout of a call that gets an error, given its usual duration.
func afterError(usual time.Duration) time.Duration { return (minTimeout + slowdown*usual) / 2 }

// inject runs fill with a failure, and verifies what a crash would leave after it. If that passes, and fill ends with data that a
// failed sync has dropped, left is its last state.
func (s *sweep) inject(ctx context.Context, f fileop.Failure, c *control, timeout time.Duration) (_ reaction, left *probe, err error) {
	t, r, err := s.fillWith(ctx, f, timeout)
	if err != nil {
		return missed, nil, err
	}
	passed, err := s.checkAfterError(ctx, t, c)
	switch last := (&probe{take: t, state: t.Final(), rank: 1}); {
	case r.Broken != "": // which no error excuses
		r.Symptom = "in fill, " + r.Symptom
		s.locked(func() { s.groups.add(r.Broken, failure{last, r}, nil) })
	case passed && t.Dropped() != nil && s.hasDataToRecover(last):
		left = last
	case passed:
		defer t.release()
	}
	return s.reactionOf(t, r), left, err
}

func (s *sweep) reactionOf(t *take, r verifier.Result) reaction {
	switch injected, acks := t.Failure(); {
	case injected == "":
		return missed
	case r.Hung:
		return hung
	case acks > 0:
		return wentOn
	case r.Returned && 0 < t.Acks && t.Acks < s.filled.Acks:
		return gaveUp
	}
	return stopped
}

// checkAfterError verifies what a crash would leave after the error in a take, if it has one.
func (s *sweep) checkAfterError(ctx context.Context, t *take, c *control) (passed bool, err error) {
	states := t.AfterFailure(s.all)
	probes := s.novel(t.probes(states))
	s.plan(probes)
	s.locked(func() {
		s.points += len(slices.CompactFunc(states, func(a, b crashstate.State) bool { return a.Point == b.Point }))
	})
	for _, p := range probes {
		p.control = c
		if err := s.check(ctx, p); err != nil {
			return false, err
		}
	}
	return !slices.ContainsFunc(probes, func(p *probe) bool { return !p.passed }), nil
}
