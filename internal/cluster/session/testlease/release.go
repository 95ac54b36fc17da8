package testlease

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/observe"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/result"
)

// release ends the lease when its test ends.
func (h *Held) release() {
	t := h.t
	t.Helper()
	defer simulated.ActAsTest()() // and not as a cleanup of the user's, which may wait for a dead node
	defer call.Forget(h.Nodes)
	defer h.Scope.Pause()()
	defer inputs.Collect() // after the cleanups on the nodes
	if !h.parallel && scope.IsParallel(t) {
		t.Error(h.caller.LateParallel().Error())
	}
	holder.Delete(h.Scope)
	if h.alarm != nil {
		h.alarm.Stop()
	}
	// The nodes of an aborted trial need some time to stop, or they would be diagnosed as hung.
	ctx, cancel := scope.UntilEnd(context.Background(), t, deadlineMargin/2, deadlineMargin/2)
	defer cancel()

	failed := t.Failed() || scope.Panics(t)
	var messages strings.Builder // what the failure has said
	if failed {
		// The error of a call that has timed out does not say where the call was stuck, so log that.
		said := capture.Messages(t, h.Test(), session.Current.Dir())
		for _, e := range said {
			fmt.Fprintln(&messages, e.Text)
		}
		if running := session.Current.Failing(h.Tenant, said); len(running) > 0 {
			t.Logf("dist: still running:\n%s", inert.Text(strings.Join(running, "\n")))
		}
		for _, note := range call.Idle(ctx, h.Nodes, said) {
			t.Logf("dist: %s", inert.Text(note))
		}
		for _, remedy := range call.Remedies(h.Tenant, said) {
			t.Logf("dist: %s", inert.Text(remedy))
		}
	}
	var items evidence.List
	bypasses := simulated.TakeBypasses()
	if !failed && !t.Skipped() && !simulation.IsAbandoned(t.Name()) && bypasses == nil { // they explain why a fault has hit nothing
		items = slices.Concat(session.StartEvidence(h.Tenant), session.HitEvidence(ctx, h.Tenant), session.ReadinessEvidence(ctx, h.Tenant))
	}
	if bypasses != nil {
		failed = h.settleBypasses(bypasses) || failed
	}
	for _, m := range session.Current.Release(ctx, h.Tenant, failed, t.Failed) {
		fmt.Fprintln(&messages, m.Body)
		failed = failed || m.Fails
		switch {
		case m.Fails && scope.IsForeign(t):
			defer t.Errorf("%v", m.Body) // last, because it may terminate the goroutine
		case m.Fails:
			simulated.NoteFinding(finding.Classify(0, m.Body).Signature)
			t.Errorf("%v", m.Body)
		default:
			t.Logf("%v", m.Body)
		}
	}
	if failed {
		if note := h.Request.Withheld(messages.String()); note != "" {
			capture.Notef(t, "dist: %s", note)
		}
	}

	switch {
	case failed:
	case scope.IsForeign(t):
		defer account.Settle(t, items...) // last, as above
	default:
		account.Settle(t, items...)
	}

	failed = failed || t.Failed()
	if states := observe.LastStates(h.Scope); failed && states != nil {
		capture.Notef(t, "dist: %s", strings.Join(states, "\n"))
	}
	if !h.Scope.Isolated { // a trial reports them too
		observe.Forget(h.Scope)
	}
	if name := h.Namer(); name != nil && !h.Scope.Discard && (failed || h.Request.Config.Artifacts.Keep == "always") {
		simulated.NameMessages(name)
	}
	outcome := events.Passed
	if failed {
		outcome = events.Failed
	} else if t.Skipped() || account.WillSkip(t) {
		outcome = events.Skipped
	}
	if kept := session.Current.Finish(h.Tenant, outcome, failed && !t.Failed()); kept && (failed || !isQuiet(t)) {
		attribute(t, attrArtifacts, h.recording().Dir())
		t.Log(h.recording().Note())
		if dir := h.recording().Dir(); dir != "" && h.FailedInSweep.Load() {
			t.Log(result.Item{Label: result.Report, Text: rerun.Report(rerun.Distkit(), dir)})
		}
	}
	h.mu.Lock()
	h.over = true
	h.mu.Unlock()
}
