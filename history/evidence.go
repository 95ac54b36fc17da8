package history

import (
	"cmp"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/clients"
	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/eventually"
)

// This file has a history earn the pass of its trial.

// Liveness sets how long a trial of explore.Run waits for the history's clients to be served, before its faults
// and again after them. The default is 30 seconds. A limit that is not positive fails the test.
//
// Clients are served when a write succeeds, or a read if they try no write. So record a refusal that a healthy
// system may keep giving, such as "sold out", as a result and not as an error.
func (h *History[In, Out]) Liveness(limit time.Duration) {
	h.t.Helper()
	if limit <= 0 {
		failf(h.t, mistake, "history: Liveness(%v): pass a positive duration", limit)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.liveness = limit
}

// traffic counts what the clients have asked for, and what they have got.
type traffic struct {
	reads, writes requests
	running       int // clients
}

type requests struct{ begun, ok, failed int }

func (t *traffic) of(write bool) *requests {
	if write {
		return &t.writes
	}
	return &t.reads
}

func (r *requests) end(err error) {
	if err == nil {
		r.ok++
	} else {
		r.failed++
	}
}

// since returns the traffic after an earlier moment. It includes the operations that were pending then.
func (t traffic) since(then traffic) traffic {
	minus := func(a, b requests) requests {
		return requests{a.begun - b.ok - b.failed, a.ok - b.ok, a.failed - b.failed}
	}
	return traffic{minus(t.reads, then.reads), minus(t.writes, then.writes), t.running}
}

// served reports whether a write has succeeded, or a read if no write was tried.
func (t traffic) served() bool { return t.writes.ok > 0 || t.writes.begun == 0 && t.reads.ok > 0 }

// missing returns what has been tried and has never worked: "a write", "a read" or "".
func (t traffic) missing() string {
	switch {
	case t.writes.begun > 0 && t.writes.ok == 0:
		return "a write"
	case t.reads.ok == 0 && (t.reads.failed > 0 || t.reads.begun > 0 && t.writes.ok == 0): // otherwise it may be a long poll
		return "a read"
	}
	return ""
}

const (
	// firstTry is how long clients that have read get to try a write, before they count as readers.
	firstTry = 100 * time.Millisecond
	// nextTry is how long clients get after healing to try again what they did before. They may be done with it.
	nextTry = time.Second
)

// awaitService is scope.Gate.Served.
func (h *History[In, Out]) awaitService() error {
	isServed := func() bool { return h.traffic.served() || h.traffic.running == 0 }
	_, limit := h.now()
	timeout := h.rec.Demand(h.t, limit, isServed)
	if timeout == nil {
		h.within(firstTry, func() bool { return h.traffic.writes.begun > 0 || h.traffic.running == 0 })
		timeout = h.rec.Demand(h.t, limit, isServed)
	}
	if timeout == nil {
		return h.unreported()
	}
	all, _ := h.now()
	return h.unserved(timeout, "never served", cmp.Or(all.missing(), "an operation"), "before any fault")
}

// awaitRecovery is scope.Gate.Recovered.
func (h *History[In, Out]) awaitRecovery(damaged bool) error {
	before, limit := h.now()
	if before.running == 0 {
		return nil
	}
	h.within(nextTry, func() bool {
		healed := h.traffic.since(before)
		return healed.running == 0 || (healed.writes.ok > 0 || before.writes.begun == 0) && (healed.reads.ok > 0 || before.reads.begun == 0)
	})
	if damaged { // nothing says which nodes the clients talk to
		limit = min(limit, 5*nextTry)
	}
	var missing string
	timeout := h.rec.Demand(h.t, limit, func() bool {
		missing = h.traffic.since(before).missing()
		return missing == "" || h.traffic.running == 0
	})
	switch {
	case timeout == nil, h.isDone(before):
	case damaged:
		h.scope.Tally.Excuse(excuse.DamagedNode.Once("", "no client of a history completed "+missing))
	default:
		return h.unserved(timeout, "no service", missing, "after healing")
	}
	return h.unreported()
}

// isDone reports whether the clients have stopped trying what they lack since an earlier moment. A fault may have
// met the last of their writes.
func (h *History[In, Out]) isDone(then traffic) bool {
	now, _ := h.now()
	write := now.since(then).missing() == "a write"
	r := now.of(write)
	return r.begun == then.of(write).begun && r.begun == r.ok+r.failed
}

// unserved returns the failure of a wait for service.
func (h *History[In, Out]) unserved(timeout *eventually.Timeout, symptom, missing, when string) error {
	details := h.lastErrors()
	h.mu.Lock()
	defer h.mu.Unlock()
	var answers []string
	for _, c := range h.clients {
		if c.failed != nil {
			answers = append(answers, c.failed.Error())
		}
	}
	timeout.Signature, timeout.Detail, timeout.Unserved = "history: liveness: "+symptom, clients.Refusals("no client completed "+missing, answers), !h.traffic.served()
	return timeout.Mark(fmt.Errorf("history: liveness: no client completed %s within %s, %s (see History.Liveness)%s", missing, timeout.Within, when, details))
}

// requireEvidence leaves a trial without a verdict if the history has ended without ever being served. Faults
// does not wait for single operations, or for clients that begin later or end early.
func (h *History[In, Out]) requireEvidence() {
	h.t.Helper()
	all, _ := h.now()
	if h.scope.Isolated && !all.served() && all.missing() != "" && !h.t.Failed() && !h.t.Skipped() {
		failf(h.t, finding.New(finding.Unknown, "history: not checked"), "history: not checked: no client completed %s\n%v%s", all.missing(), h.snapshot().Counts(), h.lastErrors())
	}
}

func (h *History[In, Out]) now() (_ traffic, liveness time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.traffic, h.liveness
}

func (h *History[In, Out]) within(limit time.Duration, cond func() bool) {
	ctx, cancel := eventually.Context(h.t, limit)
	defer cancel()
	h.rec.Until(ctx, cond)
}
