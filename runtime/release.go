package runtime

import (
	"context"
	"strings"

	"github.com/distkit/dist/internal/gotest/capture"
	"github.com/distkit/dist/internal/testinfo"
	"github.com/distkit/dist/internal/trial"
	"github.com/distkit/dist/runtime/events"
)

// release ends a lease with its test.
func (h *Held) release() {
	t := h.t
	t.Helper()
	defer h.request.Trial.Pause()()
	if !h.parallel && testinfo.IsParallel(t) {
		t.Error(h.request.LateParallel().Error())
	}
	holders.Delete(h.Test())
	if h.alarm != nil {
		h.alarm.Stop()
	}
	// Nodes of an aborted trial that got no time at all would be diagnosed as hung.
	ctx, cancel := testinfo.UntilEnd(context.Background(), t, deadlineMargin/2, deadlineMargin/2)
	defer cancel()

	broken := make(map[string]bool)
	h.checkAssertions(broken)
	failed := t.Failed() || testinfo.Panics(t)
	if failed {
		output, missing := capture.Output(t)
		// A call whose time was over says no more than that.
		if running := theSession.Failing(h.tenant, output, missing); len(running) > 0 {
			t.Logf("dist: still running:\n%s", strings.Join(running, "\n"))
		}
	}
	for _, m := range theSession.Release(ctx, h.tenant, failed, t.Failed) {
		failed = failed || m.Fails
		switch {
		case m.Fails && testinfo.IsForeign(t):
			defer t.Errorf("%v", m.Body) // last: it may end the goroutine
		case m.Fails:
			t.Errorf("%v", m.Body)
		default:
			t.Logf("%v", m.Body)
		}
	}

	h.checkAssertions(broken) // of nodes that were stopping
	failed = failed || t.Failed()
	outcome := events.Passed
	if failed {
		outcome = events.Failed
	} else if t.Skipped() {
		outcome = events.Skipped
	}
	if kept := theSession.Finish(h.tenant, outcome, failed && !t.Failed()); kept && (failed || !isQuiet(t)) && h.request.Trial == nil {
		attribute(t, attrArtifacts, h.recording().Dir())
		t.Log(h.recording().Note())
	}
	h.mu.Lock()
	h.over = true
	h.mu.Unlock()
}

// checkAssertions fails a trial for the assertions of Antithesis' SDK that its programs have broken. It
// skips those in reported, and adds the others.
func (h *Held) checkAssertions(reported map[string]bool) {
	h.t.Helper()
	tr := h.request.Trial
	if tr == nil {
		return
	}
	all, err := tr.Assertions.Read()
	if err != nil {
		h.Errorf("dist: read the assertions of the nodes: %v", err)
	}
	for _, a := range all {
		if is, held := a.Sometimes(); is {
			tr.Sometimes(a.String(), held)
		}
		if a.Broken() && !reported[a.Message] {
			reported[a.Message] = true
			h.fail(trial.Finding{Kind: trial.Violation, Signature: "assertion: " + a.Message}, a.Failure())
		}
	}
}
