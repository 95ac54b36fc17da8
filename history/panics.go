package history

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/protect"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/finding"
)

// panics collects the panics of clients and of functions on nodes, until Stop reports them as test failures. The
// other clients keep running, because in a trial the panic may be a known failure, and their history may reveal
// another bug.
type panics struct {
	seen       finding.Set
	unreported []error
	firstOwn   error         // the first panic of a client, as opposed to a node
	ofClient   chan struct{} // closed when firstOwn is set
}

// maxPanics is the maximum number of distinct panics reported.
const maxPanics = 10

func (p *panics) add(err error) {
	f := finding.Classify(finding.Unusable, err)
	f.Signature = cmp.Or(f.Signature, "a mistake")
	if len(p.seen) < maxPanics && !p.seen.Has(f.Identity) {
		p.seen, p.unreported = append(p.seen, f.Identity), append(p.unreported, f.Mark(err))
	}
}

// nodePanicked is the unattended.Reporter of the clients.
func (h *History[In, Out]) nodePanicked(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.panics.add(fmt.Errorf("a node panicked: %w", err))
}

// leave is called when a client's goroutine ends. It records the client's panic, if any.
func (h *History[In, Out]) leave(o catch.Outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if o.Panic != nil {
		evidence := ""
		if h.rec.Answers > 0 {
			evidence = "operations had worked before"
		}
		err := protect.Panicked("a client", o.Panic, evidence)
		h.panics.add(err)
		if h.panics.firstOwn == nil {
			h.panics.firstOwn = err
			close(h.panics.ofClient)
		}
	}
	h.traffic.running--
	if h.traffic.running == 0 || !h.scope.Isolated { // end all waits: there is nothing left for them to find
		h.rec.Broken = h.panics.firstOwn
	}
	h.rec.Wake()
}

// abandonAfter is how long Stop waits for the other clients after one client has panicked, possibly while holding a
// lock that they need.
const abandonAfter = 5 * time.Second

// awaitClients waits for clients that have been told to stop.
func (h *History[In, Out]) awaitClients() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.work.Wait()
	}()
	select {
	case <-done:
	case <-h.panics.ofClient:
		select {
		case <-done:
		case <-time.After(abandonAfter):
		}
	}
}

// report fails the test with the panics so far.
func (h *History[In, Out]) report() {
	h.t.Helper()
	h.mu.Lock()
	errs := h.panics.unreported
	h.panics.unreported = nil
	h.mu.Unlock()
	for _, err := range errs {
		capture.Errorf(h.t, "history: %v", err)
	}
}

// guard runs the part of a checker that calls a function of the test, and reports whether it has returned. A panic
// fails the test as a mistake, which the message attributes to who.
func guard(t testing.TB, checker, who string, f func()) bool {
	t.Helper()
	var err error
	func() { // not catch.Call, which is not a test helper, and so would be the position of f's messages
		t.Helper()
		defer func() {
			if v := recover(); v != nil {
				err = protect.Panicked(who, v, "")
			}
		}()
		f()
	}()
	if err != nil {
		failf(t, mistake, "history: %s: not checked: %v", checker, err)
	}
	return err == nil
}
