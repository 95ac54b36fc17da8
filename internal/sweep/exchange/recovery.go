package exchange

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/text/excerpt"
)

// This file finds out whether the service has recovered from a fault. A timeout proves little by itself, so it is compared with
// a run that differs only in what is suspected.

// conclude follows a broken run with runs without a fault. They refill the connection pools, so that the next run has the
// recorded turns. They also reveal lasting damage while the cause is still known.
func (s *sweep) conclude(ctx context.Context, r *run) error {
	s.hit = append(s.hit, r.target)
	if r.calls[0].timedOut || r.last().timedOut {
		s.hung = append(s.hung, r.target)
	}
	next, err := r.follow(ctx)
	switch {
	case err != nil:
	case next.failure != nil:
		err = r.blameFor(ctx, next)
	case r.starved:
		err = r.recheck(ctx, next)
	case r.failure == nil:
		s.noteTakeover(r)
		err = r.awaitVictim(ctx, next)
	}
	failed := r.failure != nil && r.failure != s.misuse
	inconclusive := err != nil && r.starved
	if failed && !inconclusive {
		s.failures = append(s.failures, r)
	}
	return err
}

// follow performs a run without a fault after r.
func (r *run) follow(ctx context.Context) (*run, error) {
	next := r.s.newRun()
	next.after = r
	err := next.persistent(ctx)
	if next.failure == nil && len(next.calls) == 1 {
		r.s.latest = next.recording
	}
	return next, err
}

// isPrompt reports whether a run has passed well within its time.
func (r *run) isPrompt() bool {
	return r.failure == nil && r.took()+r.checkTook < r.s.Lease+r.s.limits.waitTimeout/2
}

// blameFor fails r for the failure of a later run. An overloaded machine explains that only if a restart does not help.
func (r *run) blameFor(ctx context.Context, next *run) error {
	s := r.s
	if next.starved && (r.failure == nil || r.starved) {
		control, err := r.follow(ctx)
		if err == nil && control.failure == nil { // the load has passed
			return r.recheck(ctx, control)
		}
		if err == nil && s.canRestart() {
			if err = r.bounce(ctx, s.memberAt(r.caught)); err == nil {
				control, err = r.follow(ctx)
			}
		}
		if err != nil || !control.isPrompt() {
			return cmp.Or(err, overloaded(cmp.Or(r.failure, next.failure)))
		}
	}
	s.stopped, r.lasting = "the scenario has since failed without a fault", r.failure == nil
	r.fail(fmt.Errorf("the next request, with a new id and no fault, fails: %w", next.failure))
	return nil
}

// recheck decides on a run that has timed out on an overloaded machine. Its work is lost if it is still not done, although that
// of the next run was done promptly.
func (r *run) recheck(ctx context.Context, next *run) error {
	if !r.starved {
		return nil
	}
	r.failure, r.starved = nil, false
	var err error
	r.finish(ctx)
	if r.failure == nil {
		err = r.check(ctx)
	}
	if err == nil && r.starved && !next.isPrompt() {
		return overloaded(r.failure)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// awaitVictim makes sure that the node which r has hit works again, if other nodes have made its exchange in the next run, as
// the workers of a queue do. Mostly it is enough to wait for its turn.
func (r *run) awaitVictim(ctx context.Context, next *run) (err error) {
	s, victim := r.s, r.s.memberAt(r.caught)
	if r.caught.Link.From < 0 || r.restarted || slices.Contains(s.standbys, s.nameOf(victim)) {
		return nil
	}
	for range 3 * len(s.Members()) {
		if nodes := s.script.Performers(r.turn, next.recording); nodes == nil || slices.Contains(nodes, r.caught.Link.From) {
			return nil
		}
		if next, err = r.follow(ctx); err != nil {
			return err
		} else if next.failure != nil {
			return r.blameFor(ctx, next)
		}
	}
	if !s.canRestart() {
		s.unproven = "they cannot be restarted"
	}
	if s.unproven != "" {
		return nil
	}
	failure, err := r.alone(ctx, victim, soloRounds)
	if failure == nil || err != nil || s.unproven != "" {
		return err
	}
	// It is restarted after the others, so that it is no closer to being their leader than before.
	if err := r.bounce(ctx, victim); err != nil {
		return err
	}
	switch control, err := r.alone(ctx, victim, 1); {
	case err != nil:
		return err
	case control != nil && finding.SaysUnanswered(control.Error()) && !strings.Contains(control.Error(), context.DeadlineExceeded.Error()):
		s.unproven = "the request or the check needs one of them (" + excerpt.FirstLine(control.Error()) + ")"
	case control != nil:
		s.standbys = append(s.standbys, s.nameOf(victim))
	default:
		r.fail(&deadWorker{s.nameOf(victim), failure})
	}
	return nil
}

// soloRounds is how many times as long as a new process a node may take to get back to work, since it may be backing off.
const soloRounds = 3

// A deadWorker runs, and no longer does its work.
type deadWorker struct {
	node string
	err  error
}

func (d *deadWorker) Error() string {
	return fmt.Sprintf("%s has stopped working: without the other nodes, requests fail until it is restarted: %v", d.node, d.err)
}

// alone kills the other members, and performs runs until one passes, for the lease and some multiple of the timeout. It returns
// the failure of the last run, when the whole group is at work again. Paused members would keep the jobs that are pushed to them.
func (r *run) alone(ctx context.Context, member int, rounds time.Duration) (failure, err error) {
	s := r.s
	others := slices.DeleteFunc(slices.Clone(s.Members()), func(m int) bool { return m == member })
	for _, other := range others {
		err = cmp.Or(err, r.kill(ctx, other))
	}
	starved := false
	for end := time.Now().Add(s.Lease + rounds*s.limits.waitTimeout); err == nil && time.Now().Before(end); sleep.For(ctx, maxBackoff) {
		solo := s.newRun()
		solo.after = r
		err = solo.once(ctx, member)
		if failure, starved = solo.failure, solo.starved; failure == nil {
			break
		}
	}
	for _, other := range others {
		r.restart(ctx, other)
	}
	if err != nil {
		return nil, err
	}
	next, err := r.follow(ctx)
	for end := time.Now().Add(firstTimeout); err == nil && next.failure != nil && time.Now().Before(end); sleep.For(ctx, maxBackoff) {
		s.unproven = "the service takes longer than its Lease to recover when they are killed"
		next, err = r.follow(ctx)
	}
	if err == nil && next.failure != nil {
		err = next.unprovoked("the scenario fails after all nodes but " + s.nameOf(member) + " were restarted; if it needs longer, pass explore.Lease")
	}
	if err == nil && starved {
		err = overloaded(failure)
	}
	return failure, err
}
