//go:build linux && (amd64 || arm64)

package machine

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file joins the runtime's incarnations to those of the kernel. An incarnation is one run of an embedded node.

// incarnations has them by the runtime's numbers. The test has the number 0.
var incarnations = []*incarnation{nil}

// An incarnation implements kernel.IncarnationBody.
type incarnation struct {
	*body
	storage     *storage
	servesSince time.Duration // when the closure of Embed has returned, or 0
}

// Embed starts an incarnation in the test's process, which is the caller. It has no goroutine until [GoAs].
func Embed(h *kernel.Host, c kernel.Command) (*kernel.Process, error) {
	defer enter()()
	Kernel.Net.Sends = noteSend
	return Test.Embed(h, c, func(p *kernel.Process) kernel.IncarnationBody {
		l := &incarnation{body: &body{process: p}, storage: storageOf(h)}
		if l.handle = newIncarnation(bodyOf(Test).handle, h.Net.Name, l.body); l.handle == nil {
			Refuse(fmt.Sprintf("unsupported: embedded nodes have started more than the limit of %d times in one trial", len(incarnations)-1))
		}
		incarnations = append(incarnations, l)
		return l
	})
}

// GoAs starts a goroutine of an incarnation.
func GoAs(p *kernel.Process, f func()) { goAs(bodyOf(p).handle, f) }

// ActAsTest has the calling goroutine act as the test, until it calls restore.
func ActAsTest() (restore func()) {
	saved := actAsTest()
	return func() { restoreActor(saved) }
}

// Visit says that the calling goroutine of an incarnation is about to run a closure of the test's. The argument is a simulated.Closure.
func Visit(closure uint8) { visit(closure) }

// OwnTrial says that the calling goroutine is the one of a trial, so its deferred calls are cleanups.
func OwnTrial() { ownTest() }

// CleanUp says that the calling goroutine runs a cleanup of a trial, until it calls done.
func CleanUp() (done func()) {
	beginCleanup()
	return endCleanup
}

// EndPause lets the incarnation with a process ID run, because its test is over.
func EndPause(pid int) {
	defer enter()()
	if l := incarnationOf(pid); l != nil && l.process.IsStopped() {
		endPause(l.handle)
	}
}

// ExpectBypasses precedes each fault.
func ExpectBypasses() {
	if len(incarnations) > 1 {
		InKernel(func() {
			watchWaits()
			hasSoughtOutsiders = make(map[*netstack.Host]bool)
		})
	}
}

// IsGhost reports whether the calling goroutine is one of a dead incarnation.
func IsGhost() bool { return isGhost() }

// Replace follows the start of a server by the calling goroutine. Until then, the former one counts as down.
func Replace() {
	replace()
	acting, _, _ := actorOfCaller()
	InKernel(func() { incarnations[acting].servesSince = now() })
}

// LookUp says that the calling goroutine has asked for the newest server of a node.
func LookUp() { lookUp() }

// A delay is the next cleanup that becomes overdue.
type delay struct {
	test  string
	known chan struct{}
}

// nextDelay is nil unless somebody waits for it.
var nextDelay *delay

// AwaitOverdue waits until a cleanup or a deferred call has lasted for minutes, and returns its test. After stop, it returns "".
func AwaitOverdue(stop <-chan struct{}) (test string) {
	var d *delay
	InKernel(func() {
		if nextDelay == nil {
			nextDelay = &delay{known: make(chan struct{})}
		}
		d = nextDelay
	})
	select {
	case <-d.known:
		InKernel(func() { test = d.test })
	case <-stop:
	}
	return test
}

// GoOn starts a goroutine of the incarnation with a process ID, and returns a channel that is closed when the incarnation ends. It returns nil if
// there is no such incarnation, or if the caller is a dead one, which must not act as its successor.
func GoOn(pid int, f func()) (ended <-chan struct{}) {
	var l *incarnation
	InKernel(func() { l = incarnationOf(pid) })
	if caller, _, _ := actorOfCaller(); l == nil || l.process.Exited() || caller != 0 && incarnations[caller].process.Exited() {
		return nil
	}
	goAs(l.handle, f)
	return l.process.Done
}

// incarnationOf returns the incarnation with a process ID, or nil.
func incarnationOf(pid int) *incarnation {
	for _, l := range slices.Backward(incarnations[1:]) {
		if l.process.PID() == pid {
			return l
		}
	}
	return nil
}

// Kill implements kernel.Body.
func (l *incarnation) Kill() {
	l.body.Kill()
	watchWaits()
}

// SetPaused implements kernel.Body.
func (l *incarnation) SetPaused(paused bool) {
	l.body.SetPaused(paused)
	watchWaits()
}

// waitInterval is the time between two calls of checkWaits.
const waitInterval = 5 * time.Second

// nextCheck is nil until the first fault.
var nextCheck *sched.Event

// watchWaits has the runtime look for calls that would wait for a fault for good, as long as the tests run.
func watchWaits() {
	if expectBypasses(); !nextCheck.Pending() && !isRunningOn {
		nextCheck = Kernel.Queue.At(now()+waitInterval, func() {
			if test := checkWaits(); test != "" && nextDelay != nil {
				nextDelay.test = test
				close(nextDelay.known)
				nextDelay = nil
			}
			watchWaits()
		})
	}
}

// The handlers of signals, the clock and the random numbers are those of the test's process.

func (l *incarnation) Signal(s syscall.Signal) bool { return s == syscall.SIGCONT }
func (l *incarnation) SetClock(kernel.Clock)        {}
func (l *incarnation) SetSeed(uint64)               {}

func (l *incarnation) IsClosing() bool { return isClosing(l.handle) }

// actingBody returns the body of the incarnation that the calling goroutine acts as, or else b.
func (b *body) actingBody() *body {
	if number, _, _ := actorOfCaller(); number != 0 {
		return incarnations[number].body
	}
	return b
}
