package history

import (
	"cmp"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
)

// This file requires evidence from a history before its trial may pass: the system must have served the clients.

// Liveness sets how long a trial of explore.Run waits for the history's clients to be served, before its faults and
// again after them. The default is 30 seconds. A limit of 0 turns this check off, which suits a test whose writes
// are meant to be refused. A negative limit fails the test.
//
// Clients are served when a write succeeds, or, if they never write, when a read succeeds. So record a refusal that
// a healthy system may keep giving, such as "sold out", as a result and not as an error. Clients that both write
// and read have to do both after healing in at least one trial. If they no longer try one of the two, the search is
// skipped as "not covered".
func (h *History[In, Out]) Liveness(limit time.Duration) {
	h.t.Helper()
	if limit < 0 {
		failf(h.t, mistake, "history: Liveness(%v): pass a positive duration, or 0", limit)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.liveness = limit
}

// firstTry is how long clients that have read successfully have to attempt a write. After that they count as read-only.
const firstTry = 100 * time.Millisecond

// awaitService implements scope.Gate.Served.
func (h *History[In, Out]) awaitService() error {
	_, limit := h.now()
	isServed := func() bool { return h.traffic.served() || h.traffic.running == 0 || limit == 0 }
	timeout := h.rec.Demand(h.t, limit, isServed)
	if timeout == nil {
		h.within(firstTry, func() bool { return h.traffic.writes.begun > 0 || h.traffic.running == 0 })
		timeout = h.rec.Demand(h.t, limit, isServed)
	}
	if timeout == nil {
		return nil
	}
	all, _ := h.now()
	return h.unserved(timeout, "never served", cmp.Or(all.denied(traffic{}), "an operation"), "before any fault")
}

// damagedLimit caps the Liveness limit if a node's files are damaged, because the clients may be talking to that
// node, and it need not answer.
const damagedLimit = 5 * time.Second

// lastTry is how much longer a thorough trial waits for clients that have not repeated a kind of operation since healing.
const lastTry = 10 * time.Second

// awaitRecovery implements scope.Gate.Recovered.
func (h *History[In, Out]) awaitRecovery(damaged bool) error {
	healed, limit := h.now()
	if healed.running == 0 || limit == 0 {
		return nil
	}
	if damaged {
		limit = min(limit, damagedLimit)
	}
	var denied string
	var timeout *eventually.Timeout
	round := func(wait time.Duration) {
		h.within(min(wait, limit), func() bool { return h.traffic.unproven(healed) == "" || h.traffic.running == 0 })
		timeout = h.rec.Demand(h.t, limit, func() bool {
			denied = h.traffic.denied(healed)
			return denied == "" || h.traffic.running == 0
		})
	}
	// The first round may end when an operation that was hit by a fault fails. The second round waits for its retry.
	for i := 0; i < 2 && timeout == nil; i++ {
		round(healed.nextTry())
	}
	if now, _ := h.now(); timeout == nil && !damaged && now.unproven(healed) != "" && now.running > 0 && scope.Afford(h.t, min(lastTry, limit)) {
		round(lastTry)
	}
	now, _ := h.now()
	switch missing := now.unproven(healed); {
	case timeout != nil && !damaged:
		return h.unserved(timeout, "no service", denied, "after healing")
	case missing != "" && damaged:
		h.scope.Tally.Excuse(excuse.UnprovenRecovery.Once("", "no client completed "+missing))
	default:
		why := "after healing, no client of a history completed " + missing + ", so the system may not have recovered (see History.Liveness)"
		account.Settle(h.t, evidence.Request.Item("recovery", missing == "", evidence.Chance, why))
	}
	return nil
}

// unserved returns the error for a wait for service that timed out.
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

// requireEvidence makes a trial's verdict unknown if the history ended without ever being served. This can happen
// because Faults does not wait for single operations, or for clients that start later or stop early.
func (h *History[In, Out]) requireEvidence() {
	h.t.Helper()
	h.mu.Lock()
	denied, demanded := h.total.denied(traffic{}), !h.total.served() && h.liveness > 0
	h.mu.Unlock()
	if h.scope.Isolated && demanded && denied != "" && !h.t.Failed() && !h.t.Skipped() {
		failf(h.t, finding.New(finding.Unknown, "history: not checked"), "history: not checked: no client completed %s (see History.Liveness)\n%v%s", denied, h.snapshot().Counts(), h.lastErrors())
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
