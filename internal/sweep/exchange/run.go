package exchange

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/sleep"
)

// A run covers one request ID: its calls, at most one fault, and the check. Its methods return the errors that end the sweep;
// the service's misbehavior is stored in failure.
type run struct {
	s  *sweep
	id string
	attempt
	after   *run         // the broken run that this run follows; nil for any other run
	between func() error // see interlude; nil unless the run is one of compareOpens

	calls     []*call
	caught    *tap.Exchange // nil if nothing was broken
	notes     []note
	exited    bool // a node has exited without an excuse
	restarted bool // a node was restarted during the run
	recording *tap.Recording
	trace     *order.Trace // of two requests; nil for one, and if Before has failed
	pairRuns  *pairRuns    // of which it is a failed try; nil for any other run
	checkTook time.Duration

	panics  chan error // holds the first panic of a function on a node
	failure error
	crashed bool // a node has panicked or exited, or an assertion has failed
	starved bool // the failure is a timeout on an overloaded machine
	lasting bool // the failure showed only in the next run
}

// A note is something that has happened to a node during a run.
type note struct {
	at         time.Time
	node, text string
}

func (s *sweep) newRun() *run { return &run{s: s, id: newID(), panics: make(chan error, 1)} }

// newID returns an ID that contains a digit, so that finding.Gist drops it.
func newID() string {
	return fmt.Sprintf("%c%d%010x", 'g'+rand.N(20), rand.N(10), rand.Uint64N(1<<40))
}

func (r *run) note(node, text string) { r.notes = append(r.notes, note{time.Now(), node, text}) }

// fail keeps the first failure. A misuse of dist also ends the sweep, which then does not report the run.
func (r *run) fail(err error) {
	r.failure = cmp.Or(r.failure, err)
	if misuse.In(err.Error()) {
		r.s.misuse = cmp.Or(r.s.misuse, err)
	}
}

// crash is like fail, for a panic or an exit. That replaces a timeout which the machine's load may yet excuse.
func (r *run) crash(err error) {
	r.crashed = true
	if r.starved {
		r.failure, r.starved = nil, false
	}
	r.fail(err)
}

// unprovoked returns the error that ends the sweep when a run without a fault has failed.
func (r *run) unprovoked(what string) error {
	if r.starved {
		return overloaded(r.failure)
	}
	return fmt.Errorf("%s: %w", what, r.failure)
}

// once performs a run without a fault or a retry.
func (r *run) once(ctx context.Context, member int) error {
	return r.perform(ctx, member, nil, func() error {
		c := r.call(ctx, member, r.s.limits.waitTimeout)
		<-c.done
		r.notePanics() // a panic says more than the EOF that it causes
		if c.err != nil {
			r.starved = r.failure == nil && c.timedOut && r.s.isStarved()
			r.fail(fmt.Errorf("the request to %s: %w", r.s.nameOf(member), c.err))
		}
		return nil
	})
}

// persistent performs a run without a fault. It retries, to allow for the aftereffects of an earlier fault.
func (r *run) persistent(ctx context.Context) error {
	return r.perform(ctx, r.s.first(), nil, func() error {
		r.call(ctx, r.s.first(), r.s.Lease+r.s.limits.waitTimeout)
		r.finish(ctx)
		return nil
	})
}

// broken performs a run with the fault of its target, unless the selector matches no exchange.
func (r *run) broken(ctx context.Context, selector tap.Selector) error {
	s := r.s
	trap := s.tap.NewTrap(selector, r.way)
	return r.perform(ctx, s.first(), trap, func() error {
		closed := r.way == tap.Refused && s.tap.CloseIdle(r.turn.Group)
		if closed {
			sleep.For(ctx, minLinger) // for the pools to notice
		}
		first := r.call(ctx, s.first(), r.faultLimit()+s.Lease+s.limits.waitTimeout)
		select {
		case <-trap.Sprung():
		case <-first.done:
			sleep.UntilClosed(ctx, trap.Sprung(), 2*s.limits.linger)
		}
		r.caught = trap.Caught()
		if r.caught == nil {
			if closed && first.err != nil { // it has used a closed connection after all, which is a fault too
				r.caught = r.turn.Exchange
			}
			r.finish(ctx)
			return nil
		}
		if err := r.inject(ctx, trap, first); err != nil {
			return err
		}
		r.finish(ctx)
		r.awaitAftermath(ctx, trap)
		if r.way == tap.ErrorReply && !r.nodeHasRetried(trap) {
			s.neverRetried = append(s.neverRetried, r.turn)
		}
		return nil
	})
}

// nodeHasRetried reports whether the service has repeated the caught exchange, before the test repeated its call.
func (r *run) nodeHasRetried(trap *tap.Trap) bool {
	if len(r.calls) > 1 {
		return trap.RepeatedBy(r.calls[0].ended)
	}
	return trap.Repeated()
}

// awaitAftermath gives the service time for what no call has waited for, such as a job that is delivered again when its lease
// has expired.
func (r *run) awaitAftermath(ctx context.Context, trap *tap.Trap) {
	s, unnoticed := r.s, r.calls[0].err == nil
	if unnoticed { // a background goroutine may be about to retry
		sleep.For(ctx, minLinger)
	}
	// A worker's acknowledgment races with the response, so the recordings may or may not show that it trails.
	mayRetryInBackground := unnoticed && r.way != tap.Held
	if r.turn.Trails > 0 || (mayRetryInBackground && !trap.Repeated()) {
		sleep.For(ctx, s.limits.hold)
	}
	if lostAck := r.way == tap.LostRequest && r.turn.Settles(); lostAck && s.Lease == 0 && s.unsettled == nil {
		r.awaitRedelivery(ctx, trap)
	}
}

// awaitRedelivery waits until a lost acknowledgment is sent again. Many brokers deliver its message again as soon as they notice the
// end of the connection, and those need no lease.
func (r *run) awaitRedelivery(ctx context.Context, trap *tap.Trap) {
	s := r.s
	for end := time.Now().Add(s.limits.waitTimeout); !trap.Repeated(); {
		if sleep.For(ctx, minLinger) != nil || time.Now().After(end) {
			s.unsettled = &unsettled{r.turn, evidence.Always}
			if s.isStarved() {
				s.unsettled.cause = evidence.Chance
			}
			return
		}
	}
}

// faultLimit returns how long the run's fault may last.
func (r *run) faultLimit() time.Duration {
	switch r.way {
	case tap.Outage, tap.ReplyOutage, tap.Refused, tap.RepeatedError:
		return r.s.limits.outage
	case tap.Held, tap.Late:
		return r.s.limits.hold
	}
	return 0
}

// inject breaks the caught exchange, and returns when all is healed and delivered.
func (r *run) inject(ctx context.Context, trap *tap.Trap, first *call) error {
	s := r.s
	defer s.pauseReaper(ctx)()
	trap.Isolate(ctx, s.limits.waitTimeout)
	if r.way.LosesReply() {
		trap.AwaitReply(ctx, s.limits.waitTimeout)
	}
	switch r.way {
	case tap.LostRequest, tap.LostReply, tap.EOF, tap.PartialReply:
		trap.End(r.way != tap.EOF)
	case tap.PartialRequest:
		trap.AwaitHalf(ctx, s.limits.waitTimeout)
		trap.End(true)
		sleep.For(ctx, minLinger) // for the server to act on the half before the retry
	case tap.Kill:
		victim := s.memberAt(r.caught)
		err := r.kill(ctx, victim)
		trap.End(true)
		if err != nil {
			return err
		}
		r.restart(ctx, victim)
	case tap.Outage, tap.ReplyOutage:
		trap.SetOutage(true)
		trap.End(true)
		fallthrough
	case tap.Refused, tap.RepeatedError:
		returned := first.done
		if r.turn.Trails > 0 {
			returned = nil
		}
		sleep.UntilClosed(ctx, returned, r.faultLimit())
		trap.SetOutage(false)
		r.note(s.nameOf(r.caught.Link.To), "the outage ends")
	case tap.Held, tap.Late:
		if r.way == tap.Late {
			trap.Abandon(ctx)
		} else {
			r.call(ctx, s.second(), r.faultLimit()+s.Lease+s.limits.waitTimeout)
		}
		end := time.Now().Add(r.faultLimit())
		r.retryUntil(ctx, end)
		if r.turn.Trails > 0 { // the other call's work has only begun
			sleep.For(ctx, time.Until(end))
		}
		r.note(s.nameOf(r.caught.Link.To), "the "+string(r.way)+" request arrives")
		trap.Deliver(ctx, s.limits.waitTimeout)
	}
	return nil
}

// maxRounds is the multiple of its timeout that a wait may take on an overloaded machine.
const maxRounds = 2

// finish retries until a call has succeeded, or leases and timeouts have run out.
func (r *run) finish(ctx context.Context) {
	s, began := r.s, time.Now()
	if s.AllowErrors && r.caught != nil {
		r.retryBeyond(ctx, 0)
		return
	}
	for range maxRounds {
		r.retryBeyond(ctx, s.limits.waitTimeout)
		r.starved = !r.isOver(ctx) && !r.mayBeFinal() && s.isStarved()
		if !r.starved {
			break
		}
	}
	if !r.isOver(ctx) && !r.mayBeFinal() {
		r.fail(&stuckError{r.last().err, time.Since(began)})
	}
}

// mayBeFinal reports whether a server has refused the request, so that the service may give it up for good.
func (r *run) mayBeFinal() bool { return r.caught != nil && r.way.IsRefusal() }

// A stuckError says that no retry has succeeded.
type stuckError struct {
	last  error
	after time.Duration
}

func (e *stuckError) Error() string {
	return fmt.Sprintf("the request still fails %v after the fault: %v", e.after.Round(100*time.Millisecond), e.last)
}

// perform records the traffic of some calls, of which the first goes to member, and then checks the invariant.
func (r *run) perform(ctx context.Context, member int, trap *tap.Trap, calls func() error) error {
	if err := r.vetOpensAhead(ctx); err != nil {
		return err
	}
	vetOpens := r.watchOpens(ctx)
	if err := r.callAndCheck(ctx, member, trap, calls); err != nil {
		return err
	}
	return vetOpens()
}

// callAndCheck is perform, without regard to the copies that are opened meanwhile.
func (r *run) callAndCheck(ctx context.Context, member int, trap *tap.Trap, calls func() error) error {
	s := r.s
	if err := r.prepare(ctx, member); err != nil || r.failure != nil {
		return cmp.Or(context.Cause(ctx), s.misuse, err)
	}
	if err := r.interlude(); err != nil {
		return err
	}
	s.tap.Begin(r.id, trap)
	err := calls()
	for _, c := range r.calls {
		<-c.done
		err = cmp.Or(err, c.misuse)
	}
	sleep.For(ctx, s.limits.linger)
	r.recording = s.tap.End()
	r.recording.Returned = r.last().ended
	r.revive(ctx)
	err = cmp.Or(err, r.interlude())
	if err == nil && r.failure == nil && ctx.Err() == nil {
		err = r.check(ctx)
	}
	return cmp.Or(context.Cause(ctx), s.misuse, err)
}

// check calls the invariant. It retries if the check could not reach the service, because the check's client may still be
// backing off.
func (r *run) check(ctx context.Context) error {
	s, began := r.s, time.Now()
	var outcomes []error
	for _, c := range r.calls {
		outcomes = append(outcomes, c.err)
	}
	for {
		c := r.start(ctx, "check", s.Lease+s.limits.waitTimeout, func(ctx context.Context) error { return s.Check(ctx, r.id, outcomes) })
		<-c.done
		r.checkTook = time.Since(began)
		r.notePanics()
		if c.misuse != nil || c.err == nil {
			return c.misuse
		}
		hitClient := r.caught != nil && r.caught.OfClient()
		disconnected := cmp.Or(r.after, r).restarted || r.restarted || hitClient
		unanswered := finding.SaysUnanswered(r.ownWords(c.err))
		starved := c.timedOut && s.isStarved()
		switch {
		case ctx.Err() != nil:
			return nil
		case starved && r.checkTook < maxRounds*(s.Lease+s.limits.waitTimeout), unanswered && disconnected && r.checkTook < s.limits.waitTimeout:
			sleep.For(ctx, maxBackoff)
		default:
			r.starved = starved && unanswered && r.failure == nil
			r.fail(c.err)
			return nil
		}
	}
}

// ownWords returns the text of an error, without the errors of the calls that it quotes.
func (r *run) ownWords(err error) string {
	text := err.Error()
	for _, c := range r.calls {
		if c.err != nil && !strings.HasSuffix(err.Error(), c.err.Error()) { // it may have failed in the same way
			text = strings.ReplaceAll(text, c.err.Error(), "")
		}
	}
	return text
}
