//go:build linux && (amd64 || arm64)

package machine

import (
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/kernel/unix"
	"github.com/distkit/dist/internal/sim/kernel/yield"
	"github.com/distkit/dist/internal/sim/record"
)

// This file records the operations of the user's code, for a job that asks for that. All of it runs in aside, so the trial cannot tell.

// A recorder writes a record.Record.
type recorder struct {
	record.Record
	recent        []record.Event // that are dropped unless a yield or a failure follows soon
	evidenceItems int            // how many more events are kept in any case

	owners     *yield.Chooser                        // only tells whose an operation is
	origins    map[uint64]origin                     // by a hash of the return addresses
	stacks     map[[record.MaxFrames]stack.Frame]int // indexes into Stacks
	goroutines map[uint64]*recorded                  // by ID
	crowd      int                                   // the number of those at which forgetIdle is due
	last       *recorded                             // that has had the last event
	holders    map[uint64][]*recorded                // by lock
	processes  map[*kernel.Process]uint64            // numbers, since their variables have the same addresses
}

// recorded is the state of a goroutine.
type recorded struct {
	record.Goroutine
	hasEvent bool
	attempt  *record.Event // the operation that it has begun, and that may block
	atomics  []uint64      // the variables of the atomic operations that it has begun, the innermost last
}

// recording is nil unless the job asks for a record.
var recording *recorder

func newRecorder() *recorder {
	return &recorder{
		owners:  yield.New(Kernel.Queue, 0, nil, framesAt),
		origins: make(map[uint64]origin), stacks: make(map[[record.MaxFrames]stack.Frame]int),
		goroutines: make(map[uint64]*recorded), holders: make(map[uint64][]*recorded), processes: make(map[*kernel.Process]uint64),
	}
}

func (r *recorder) goroutine(id uint64) *recorded {
	g := r.goroutines[id]
	if g == nil {
		if len(r.goroutines) >= r.crowd {
			r.forgetIdle()
		}
		g = new(recorded)
		r.goroutines[id] = g
	}
	return g
}

// newEvent returns an event of the calling goroutine; nil if it has no frame of the user's code. Until the record ends, events name
// their goroutines by ID.
func (r *recorder) newEvent(b *body, op record.Op, from origin) (*record.Event, *recorded) {
	id := currentGoroutine()
	frames, g := r.Stacks[from.stack], r.goroutine(id)
	if len(frames) == 0 {
		return nil, g
	}
	if !g.hasEvent {
		g.hasEvent, g.Root = true, frames[len(frames)-1]
		g.IsMain = from.inMain
		if b = b.actingBody(); !b.isTest() && !from.inTest {
			g.Node = b.process.Host.Net.Name
		} else if from.inTest {
			g.Test = currentTest()
		}
	}
	e := &record.Event{Op: op, Goroutine: int(id), Stack: from.stack, At: now()}
	e.BubbleAt, e.InBubble = bubbleTime()
	return e, g
}

// forgetIdle forgets the goroutines that have no event left in the record, hold no lock and wait for nothing. Most have ended.
func (r *recorder) forgetIdle() {
	isKept := make(map[uint64]bool)
	for _, e := range slices.Concat(r.Events, r.recent) {
		isKept[uint64(e.Goroutine)] = true
	}
	maps.DeleteFunc(r.goroutines, func(id uint64, g *recorded) bool {
		return !isKept[id] && len(g.Holds) == 0 && g.attempt == nil && len(g.atomics) == 0
	})
	r.crowd = 2*len(r.goroutines) + 4*record.Margin
}

// add appends an event of a goroutine.
func (r *recorder) add(g *recorded, e record.Event) {
	// Only one goroutine runs at a time, so the last one has blocked if it has not finished its operation.
	if last := r.last; last != g && last != nil && last.attempt != nil && !last.attempt.Waits {
		last.attempt.Waits = true
		r.keep(*last.attempt)
	}
	r.last = g
	// Yields must leave room for the failure, and that for the end.
	isFailure, room := e.Op == record.Fail || e.Op == record.Crash, record.MaxEvents-len(r.Events)
	if e.Op == record.Yield && room > 5*record.Margin || isFailure && room > 3*record.Margin {
		r.evidenceItems = record.Margin
		r.Dropped += max(len(r.recent)-record.Margin, 0)
		r.Events, r.recent = append(r.Events, r.recent[max(len(r.recent)-record.Margin, 0):]...), r.recent[:0]
	}
	if e.Op != "" {
		r.keep(e)
	}
}

func (r *recorder) keep(e record.Event) {
	if r.evidenceItems > 0 {
		r.Events, r.evidenceItems = append(r.Events, e), r.evidenceItems-1
		return
	}
	if len(r.recent) == 2*record.Margin {
		r.recent, r.Dropped = append(r.recent[:0], r.recent[record.Margin:]...), r.Dropped+record.Margin
	}
	r.recent = append(r.recent, e)
}

// noteOperation takes a report of the runtime: see edits_record.go.
func (r *recorder) noteOperation(b *body, name string, address uint64, callers []uintptr) {
	if r.processes[b.process] == 0 {
		r.processes[b.process] = uint64(len(r.processes) + 1)
	}
	process := r.processes[b.process] << 48
	object := process | address
	if name == "atomic" {
		g := r.goroutine(currentGoroutine())
		g.atomics = append(g.atomics, object)
		return
	}
	if strings.HasPrefix(name, sitename.Marker) {
		if name, object = r.endAtomic(name); name == "" {
			return
		}
	}
	op, isAttempt := strings.CutSuffix(name, "?")
	if op == "go" {
		r.noteGo(b, address, r.originOf(callers))
		return
	}
	// The user does not know of the locks and channels in a context or a pipe.
	from := r.originOf(callers)
	isInternal := from.inContext && op != "close" || from.inPipe && strings.HasSuffix(op, "lock")
	if isInternal || !from.isOfUser {
		return
	}
	e, g := r.newEvent(b, record.Op(op), from)
	if e == nil {
		return
	}
	if object != process { // a nil channel is no object
		e.Objects = []uint64{object}
	}
	if from.inContext {
		e.Note = record.OfContext
	}
	switch {
	case op == "readers": // its lock is not complete yet
		r.release(object, g)
		r.dropLast()
		e.Op = record.Lock
		fallthrough
	case isAttempt:
		r.add(g, record.Event{})
		if op == "select" && g.attempt != nil && g.attempt.Stack == e.Stack && !g.attempt.Waits {
			e.Objects = append(g.attempt.Objects, e.Objects...)
		}
		g.attempt = e
	default:
		r.finish(g, e)
	}
}

// noteGo adds the start of a goroutine.
func (r *recorder) noteGo(b *body, id uint64, from origin) {
	if e, g := r.newEvent(b, record.Go, from); e != nil && from.isDirect {
		r.add(g, *e)
		r.goroutine(id).Started = r.Stacks[e.Stack][0]
	}
}

// endAtomic returns the operation that a site of instrumented code follows, if it is an atomic one, and its variable.
func (r *recorder) endAtomic(description string) (op string, object uint64) {
	g := r.goroutine(currentGoroutine())
	if len(g.atomics) == 0 {
		return "", 0
	}
	site, _ := sitename.Parse(description)
	_, call, isAfter := strings.Cut(site.Name, ": after ")
	if !isAfter {
		return "", 0
	}
	object, g.atomics = g.atomics[len(g.atomics)-1], g.atomics[:len(g.atomics)-1]
	if function, _, _ := strings.Cut(call, "("); strings.HasPrefix(function[strings.LastIndexByte(function, '.')+1:], "Load") {
		return string(record.Load), object
	}
	return string(record.Store), object
}

// finish adds an operation that has been completed.
func (r *recorder) finish(g *recorded, e *record.Event) {
	if tried := g.attempt; tried != nil {
		if !tried.Waits && (tried.At < e.At || tried.BubbleAt < e.BubbleAt) { // a timer has woken it, and nothing else has happened
			tried.Waits = true
			r.add(g, *tried)
		}
		if e.Op == record.Default {
			e.Objects, e.Note = tried.Objects, string(tried.Op)
		}
	}
	g.attempt = nil
	r.add(g, *e)
	switch e.Op {
	case record.Lock, record.RLock:
		g.Holds = append(g.Holds, *e)
		r.holders[e.Objects[0]] = append(r.holders[e.Objects[0]], g)
	case record.Unlock, record.RUnlock:
		r.release(e.Objects[0], g)
	}
}

// release takes a lock from a goroutine or, since any goroutine may unlock it, from the first that holds it.
func (r *recorder) release(lock uint64, g *recorded) {
	holders := r.holders[lock]
	if len(holders) == 0 {
		return
	}
	i := max(slices.Index(holders, g), 0)
	g = holders[i]
	if r.holders[lock] = slices.Delete(holders, i, i+1); len(holders) == 1 {
		delete(r.holders, lock)
	}
	for i, taken := range slices.Backward(g.Holds) {
		if taken.Objects[0] == lock {
			g.Holds = slices.Delete(g.Holds, i, i+1)
			break
		}
	}
}

func (r *recorder) dropLast() {
	if n := len(r.recent); n > 0 {
		r.recent = r.recent[:n-1]
	} else if n := len(r.Events); n > 0 {
		r.Events = r.Events[:n-1]
	}
}

// note adds an event that has no object, if the user's code is on the stack.
func (r *recorder) note(b *body, e record.Event, callers []uintptr) {
	r.noteFrom(b, e, r.originOf(callers))
}

// noteYield adds the yield with which an offer has just been answered. One in the standard library gets that frame too.
func (r *recorder) noteYield(b *body, o *yield.Offer, pause time.Duration) {
	offer, library := chooser.Last()
	from := r.originOf(ownCallers())
	if library != nil {
		from.stack = r.stackOf(append([]stack.Frame{*library}, r.Stacks[from.stack]...))
	}
	operation := o.Operation
	if site, ok := sitename.Parse(operation); ok {
		_, operation, _ = strings.Cut(site.Name, ": ")
	}
	r.noteFrom(b, record.Event{Op: record.Yield, Length: pause, Offer: offer, IsAfter: strings.HasPrefix(operation, "after ")}, from)
}

// noteReading follows each reading of the clock.
func (r *recorder) noteReading(callers []uintptr) {
	if r.MeasuresTime {
		return
	}
	from := r.originOf(callers)
	r.MeasuresTime = from.isReading && isTestFile(&r.Stacks[from.stack][0])
}

func (r *recorder) noteFrom(b *body, e record.Event, from origin) {
	if e.Op == record.Fail && from.inPanic { // package testing fails a test before it lets its panic go on
		e.Op = record.Crash
	}
	own, g := r.newEvent(b, e.Op, from)
	if own == nil {
		return
	}
	own.Length, own.Note, own.Objects, own.Offer, own.IsAfter = e.Length, e.Note, e.Objects, e.Offer, e.IsAfter
	if tried := g.attempt; tried != nil && !tried.Waits { // it has panicked in that operation
		g.attempt = nil
		r.add(g, *tried)
	}
	if e.Op == record.Yield {
		for _, taken := range g.Holds {
			own.Holds = append(own.Holds, taken.Stack)
		}
	}
	r.add(g, *own)
}

// noteWait adds a sleep or a timer.
func (r *recorder) noteWait(b *body, length time.Duration, callers []uintptr) {
	from := r.originOf(callers)
	if !from.isDirect && !from.inDeadline {
		return
	}
	e := record.Event{Op: record.Sleep, Length: length} // the callers lack time.Sleep itself, unless nothing is inlined
	if from.inTimer || from.inDeadline {
		e.Op = record.Timer
	}
	r.note(b, e, callers)
}

// socketOps has the system calls that are events if they are made on a connection.
var socketOps = map[uintptr]record.Op{
	unix.SYS_READ: record.Read, unix.SYS_RECVFROM: record.Read, unix.SYS_RECVMSG: record.Read,
	unix.SYS_WRITE: record.Write, unix.SYS_WRITEV: record.Write, unix.SYS_SENDTO: record.Write, unix.SYS_SENDMSG: record.Write,
	unix.SYS_SHUTDOWN: record.Shutdown, unix.SYS_CLOSE: record.Shutdown,
}

// noteCall follows a system call on a connection of TCP.
func (r *recorder) noteCall(b *body, trap uintptr, connection uint32, errno syscall.Errno) {
	op := socketOps[trap]
	if op == "" || connection == 0 || errno == syscall.EAGAIN {
		return
	}
	e := record.Event{Op: op, Objects: []uint64{uint64(connection)}} // no address is so small
	if errno != 0 {
		e.Note = errno.Error()
	}
	r.note(b, e, ownCallers())
}

// noteDeadline adds the end of a wait for a descriptor whose deadline has expired.
func (r *recorder) noteDeadline(b *body) {
	r.note(b, record.Event{Op: record.Timeout, Note: "the deadline of a read or a write"}, ownCallers())
}

// unmaskFakeTimers corrects the runtime, which takes any channel for one time.Time to be that of a timer. Fake clocks have such
// channels too, and send on them.
func (r *recorder) unmaskFakeTimers() {
	isFake := make(map[uint64]bool)
	for _, e := range r.Events {
		if e.Op == record.Send && len(e.Objects) == 1 {
			isFake[e.Objects[0]] = true
		}
	}
	for i, e := range r.Events {
		if e.Op == record.Timeout && e.Objects != nil && isFake[e.Objects[0]] {
			r.Events[i].Op = record.Receive
		}
	}
}

// end returns the record, with the state of the goroutines of some processes.
func (r *recorder) end(processes ...*kernel.Process) *record.Record {
	r.add(nil, record.Event{})
	r.Dropped += max(len(r.recent)-record.Margin, 0)
	r.Events = append(r.Events, r.recent[max(len(r.recent)-record.Margin, 0):]...)
	r.unmaskFakeTimers()
	r.forgetIdle()
	for _, g := range r.goroutines {
		g.HasEnded = true
	}
	for _, live := range withProofs(processes...) {
		if g := r.goroutines[live.id]; g != nil {
			g.HasEnded, g.State, g.Place, g.IsLeaked = false, live.state, live.frame, live.isLeaked
			if live.state != "" {
				g.Blocked = g.attempt
			}
		}
	}
	ids := slices.Sorted(maps.Keys(r.goroutines))
	for _, id := range ids {
		r.Goroutines = append(r.Goroutines, r.goroutines[id].Goroutine)
	}
	for i, e := range r.Events {
		r.Events[i].Goroutine, _ = slices.BinarySearch(ids, uint64(e.Goroutine))
	}
	return &r.Record
}
