package testlease

import (
	"context"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/simulated"
)

// This file ends a simulated test with embedded nodes.

// letCleanupsFinish sees to it that no fault keeps the test's cleanups waiting for good.
func (h *Held) letCleanupsFinish() {
	context.AfterFunc(h.t.Context(), h.endPauses)
	released := make(chan struct{})
	h.t.Cleanup(func() { close(released) })
	go h.healWhenOverdue(released)
}

// endPauses lets embedded nodes run during the cleanups of their test, which may wait for them in any way.
func (h *Held) endPauses() {
	for _, n := range h.Nodes {
		simulated.EndPause(n.PID())
	}
}

// healWhenOverdue ends the network faults once a cleanup seems to wait for that, as a graceful shutdown without a deadline does.
func (h *Held) healWhenOverdue(stop <-chan struct{}) {
	faults := h.Faults().Logging(fault.Log{T: h.t, Logf: h.Logf, Fail: func(error) {}})
	for test := simulated.AwaitOverdue(stop); test != ""; test = simulated.AwaitOverdue(stop) {
		if h.Scope.IsWithin(test) || scope.Named(test).IsWithin(h.Scope.Name) {
			faults.Apply(context.Background(), fault.Op{Kind: fault.Heal})
		}
	}
}

// settleBypasses reports whether it has failed the test for what has got past its faults. It does so even after another failure,
// which is probably only a consequence. No further trial could make up for a bypass, so it also ends a search.
func (h *Held) settleBypasses(bypasses []string) bool {
	h.t.Helper()
	var items evidence.List
	for _, bypass := range bypasses {
		items = append(items, evidence.Bypass.Unmet("", evidence.Always, bypass))
	}
	v := account.Decide(evidence.Evidence{Test: h.Test(), Items: items})
	if v.Outcome != evidence.Fail {
		account.Settle(h.t, items...)
		return false
	}
	scope.NotCovered(h.t.Name(), v.Lines)
	capture.Errorf(h.t, "%v", finding.New(finding.Unusable, finding.Bypass).Text(strings.Join(v.Lines, "\n")))
	return true
}
