package runtime

import (
	"context"
	"strings"

	"github.com/distkit/dist/internal/capture"
	"github.com/distkit/dist/internal/testinfo"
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
	ctx, cancel := beforeDeadline(context.Background(), t, deadlineMargin/2)
	defer cancel()

	failed := t.Failed() || testinfo.Panics(t)
	if failed {
		// A call whose time was over says no more than that.
		if running := theSession.Failing(h.tenant, capture.Output(t)); len(running) > 0 {
			t.Logf("dist: still running:\n%s", strings.Join(running, "\n"))
		}
	}
	for _, m := range theSession.Release(ctx, h.tenant, failed, t.Failed) {
		failed = failed || m.Fails
		switch {
		case m.Fails && testinfo.IsForeign(t):
			defer t.Errorf("%s", m.Text) // last: it may end the goroutine
		case m.Fails:
			t.Errorf("%v", m.Cause)
		default:
			t.Logf("%s", m.Text)
		}
	}

	failed = failed || t.Failed()
	outcome := events.Passed
	if failed {
		outcome = events.Failed
	} else if t.Skipped() {
		outcome = events.Skipped
	}
	if kept := theSession.Finish(h.tenant, outcome, failed && !t.Failed()); kept && (failed || !isQuiet(t)) && h.request.Trial == nil {
		attribute(t, attrArtifacts, theSession.Recording(h.Test()).Dir())
		t.Log(theSession.Recording(h.Test()).Note())
	}
	h.mu.Lock()
	h.over = true
	h.mu.Unlock()
}
