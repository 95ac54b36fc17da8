package order

import (
	"context"
	"hash/crc32"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// A Config describes one run.
type Config struct {
	Order   Order
	Aim     Aim // if the order is Together
	Profile *Profile
	Nodes   [2]int // that serve the requests, as in a fault.Target; they may be the same
	// WaitTimeout is how long a request has to be without progress before it is taken to wait for the other.
	WaitTimeout time.Duration
	// Start begins the call of a request, and returns a channel that is closed when the call returns. Run sets no timeout for it.
	Start func(request int) <-chan struct{}
	// Exempt reports whether an exchange must not be held.
	Exempt func(*tap.Exchange) bool
}

// A Scheduler is the tap.Gate of one run. It only ever delays an exchange, so whatever it guesses wrong, the run is one that
// could happen in production.
type Scheduler struct {
	Config
	arrivals chan *Step
	replies  chan *tap.Exchange
	ended    chan struct{}

	// These belong to the goroutine of Run.
	trace    Trace
	slice    *Slice // the current one
	requests [2]request
	passed   map[*tap.Exchange]*Step
}

// A request is the state of one of the two.
type request struct {
	started, finished bool
	call              <-chan struct{} // nil unless it is running
	held              []*Step
	last              *Step // the latest that has passed; may be nil
	heldSince         time.Time
	position          position
	sent              uint32    // see Wait
	progressed        time.Time // when it last did something other than to repeat itself
	waiting           []*Slice  // those that have ended in a wait since its last sign of life
}

// NewScheduler returns a scheduler that holds all exchanges until Run is called.
func NewScheduler(c Config) *Scheduler {
	return &Scheduler{
		Config: c, arrivals: make(chan *Step), replies: make(chan *tap.Exchange), ended: make(chan struct{}),
		trace: Trace{Order: c.Order}, passed: make(map[*tap.Exchange]*Step),
	}
}

// Admit implements tap.Gate.
func (s *Scheduler) Admit(e *tap.Exchange) {
	step := &Step{Exchange: e, release: make(chan struct{})}
	select {
	case s.arrivals <- step:
	case <-s.ended:
	}
	select {
	case <-step.release:
	case <-s.ended:
	}
}

// Replied implements tap.Gate.
func (s *Scheduler) Replied(e *tap.Exchange) {
	select {
	case s.replies <- e:
	case <-s.ended:
	}
}

// Run returns when both requests have finished, or ctx is done. From then on all exchanges pass.
func (s *Scheduler) Run(ctx context.Context) *Trace {
	defer close(s.ended)
	s.switchTo(s.Order.Leader)
	for ctx.Err() == nil {
		s.admitHeld()
		var timeout <-chan time.Time
		if due, ok := s.sliceEnd(); ok {
			if !due.After(time.Now()) {
				s.endSlice()
				if s.holdsBoth() {
					s.releaseBoth(ctx)
					break
				}
				if s.running().finished && s.other().finished {
					break
				}
				s.switchTo(1 - s.slice.Request)
				continue
			}
			timeout = time.After(time.Until(due))
		}
		s.awaitEvent(ctx, timeout)
	}
	return &s.trace
}

// awaitEvent handles the next thing that happens. timeout may be nil.
func (s *Scheduler) awaitEvent(ctx context.Context, timeout <-chan time.Time) {
	select {
	case step := <-s.arrivals:
		s.onArrival(step)
	case e := <-s.replies:
		s.onReply(e)
	case <-s.requests[0].call:
		s.onReturn(0)
	case <-s.requests[1].call:
		s.onReturn(1)
	case <-timeout:
	case <-ctx.Done():
	}
}

func (s *Scheduler) running() *request { return &s.requests[s.slice.Request] }
func (s *Scheduler) other() *request   { return &s.requests[1-s.slice.Request] }

func (s *Scheduler) switchTo(request int) {
	s.slice = &Slice{Request: request, Began: time.Now(), counts: make(map[uint32]int), alone: s.requests[1-request].finished}
	s.slice.forms = make(map[uint32]int)
	s.trace.Slices = append(s.trace.Slices, s.slice)
	r := s.running()
	r.progressed = s.slice.Began
	if !r.started {
		r.started = true
		r.call = s.Start(request)
	}
}

// admitHeld lets the steps of the running request pass, except for the one at which it is to be preempted.
func (s *Scheduler) admitHeld() {
	r, slice := s.running(), s.slice
	for _, step := range r.held {
		command := step.point.Command
		slice.counts[command]++
		step.point = Point{Slice: len(s.trace.Slices) - 1, Command: command, Occurrence: slice.counts[command]}
		isDue := slices.Contains(s.Order.Preemptions, step.point) || s.Order.holdsAtOnce() && step.point.Slice == 0 && !step.exempt
		place := slice.nextPlace(step)
		if !slice.alone && slice.Preempted == nil && (isDue || s.substitutes(step, place)) {
			slice.Preempted, slice.place, slice.substitutes = step, place, !isDue
			r.progressed = time.Now()
		} else {
			s.pass(step)
		}
	}
	r.held = nil
}

func (s *Scheduler) pass(step *Step) {
	step.Passed = time.Now()
	usual := max(s.Profile.behaviors[step.request].usual[step.point.Command], 1)
	step.Repeats = max(step.point.Occurrence-usual, 0)
	r := s.running()
	r.last, step.after = step, r.position
	if step.Repeats == 0 {
		r.progressed = step.Passed
		if r.position.steps > 0 {
			r.sent = crc32.Update(r.sent, crc32.IEEETable, []byte(step.Text()))
		}
		r.position = position{r.position.steps + 1, step.point.Command}
	}
	if len(s.slice.Steps) < tap.MaxExchanges {
		s.slice.Steps = append(s.slice.Steps, step)
		s.passed[step.Exchange] = step
	}
	close(step.release)
}

// sliceEnd returns when the current slice ends, unless something happens before. ok is false if it takes an event to end it.
func (s *Scheduler) sliceEnd() (due time.Time, ok bool) {
	r, other := s.running(), s.other()
	switch {
	case s.slice.Preempted != nil:
		if s.Profile.behaviors[s.slice.Request].parallel {
			return r.progressed.Add(s.WaitTimeout), true
		}
		return r.progressed.Add(s.timeToSettle()), true
	case r.call == nil:
		return r.progressed.Add(max(s.timeToSettle(), s.Profile.Linger)), true
	case other.held == nil: // it has not begun, has finished, or is waiting too
		return time.Time{}, false
	}
	// The end of a deadlock may free both requests, and must not be a race. But a victim that still has its locks has to get its
	// turn before the wait of the other times out too, which is one timeout after its own.
	stalled, ready := r.progressed.Add(s.WaitTimeout), other.heldSince.Add(s.WaitTimeout/2)
	if ready.After(stalled) {
		return ready, true
	}
	return stalled, true
}

// timeToSettle returns how long the servers may need for the steps of the slice, so that no later step overtakes them. Some never
// get a reply; those are done once a later one on their connection is.
func (s *Scheduler) timeToSettle() time.Duration {
	followed := make(map[*tap.Exchange]bool)
	for _, step := range slices.Backward(s.slice.Steps) {
		if step.answered.IsZero() && !followed[step.Exchange] {
			return s.WaitTimeout
		}
		followed[step.Previous()] = true
	}
	return 0
}

func (s *Scheduler) endSlice() {
	r, slice := s.running(), s.slice
	slice.Ended = time.Now()
	switch {
	case slice.Preempted != nil:
		r.hold(slice.Preempted)
	case r.call == nil:
		r.finished = true
	default:
		slice.Wait = &Wait{standoff: standoff{slice.Request, r.position, s.other().position}, sent: r.sent}
		slice.Wait.silent = s.isSilent(slice.Request)
		if slice.Steps == nil { // it may be between two polls, so an earlier wait does not show that the lock is still held
			slice.Wait.release = slice.Wait.holderAt
		}
		r.waiting = append(r.waiting, slice)
	}
}

// isSilent reports whether a request neither waits for a reply nor seems to poll.
func (s *Scheduler) isSilent(request int) bool {
	last := s.requests[request].last
	return last == nil || !last.answered.IsZero() && last.Repeats == 0 && !s.Profile.behaviors[request].parallel
}

func (r *request) hold(step *Step) {
	if r.held == nil {
		r.heldSince = time.Now()
	}
	r.held = append(r.held, step)
}

func (s *Scheduler) onArrival(step *Step) {
	request, ok := s.senderOf(step.Exchange)
	// An exempt exchange of the running request is still one of its steps: the race may be between it and the next.
	step.exempt = s.Exempt(step.Exchange)
	if !ok || (step.exempt && request != s.slice.Request) || s.isBackground(step.Exchange, request) {
		close(step.release)
		return
	}
	step.request = request
	step.point.Command = s.Profile.commandOf(step.Exchange)
	r := &s.requests[request]
	if polls := r.waiting != nil && r.waiting[0].counts[step.point.Command] > 0; polls { // the pause between two tries may be of any length
		r.waiting = nil
	}
	s.endWait(request)
	r.hold(step)
}

// isBackground reports whether an exchange of a request's node is no part of the request. If it looks like both, it helps that
// most requests do one thing at a time.
func (s *Scheduler) isBackground(e *tap.Exchange, request int) bool {
	b, r := s.Profile.background, &s.requests[request]
	if !b.mayInclude(e) || s.Profile.behaviors[request].parallel {
		return b.includes(e)
	}
	awaitsReply := r.last != nil && r.last.answered.IsZero() && r.last.Exchange != e.Previous()
	isOccupied := awaitsReply || r.held != nil || r.call == nil
	return isOccupied || b.includes(e)
}

// senderOf returns the request that is in progress on the node of an exchange.
func (s *Scheduler) senderOf(e *tap.Exchange) (request int, ok bool) {
	for _, request := range []int{s.slice.Request, 1 - s.slice.Request} { // if the node does not tell, it is the running one
		if e.Link.From == s.Nodes[request] || e.Link.From < fault.Client || s.Profile.workers[e.Link.From] {
			return request, s.requests[request].started && !s.requests[request].finished
		}
	}
	return 0, false
}

func (s *Scheduler) onReply(e *tap.Exchange) {
	step := s.passed[e]
	if step == nil {
		return
	}
	isFirst := step.answered.IsZero()
	if isFirst {
		step.answered = time.Now()
	}
	if step.Repeats > 0 { // the answer to a poll is no sign of life
		return
	}
	if isFirst {
		s.requests[step.request].progressed = step.answered
	}
	s.endWait(step.request)
}

func (s *Scheduler) onReturn(request int) {
	r := &s.requests[request]
	r.call = nil
	r.progressed = time.Now()
	s.trace.returned[request] = r.progressed
	s.endWait(request)
}

// endWait notes that a request has shown a sign of life. If it was waiting for a lock, that comes soon after a step of the other
// request.
func (s *Scheduler) endWait(request int) {
	r, other := &s.requests[request], &s.requests[1-request]
	for _, slice := range r.waiting {
		slice.Wait.ended, slice.Wait.release = time.Now(), other.position
		if time.Since(other.progressed) > s.WaitTimeout {
			slice.Wait.Unaided = s.WaitTimeout + time.Since(slice.Ended)
		}
	}
	r.waiting = nil
}
