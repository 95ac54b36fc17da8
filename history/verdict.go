package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/text/plural"
)

// anomalies maps each checker to the name of the anomaly that it finds.
var anomalies = map[string]string{"Linearizable": "not linearizable", "Kept": "lost write", "InOrder": "not monotonic"}

// fail fails the test unless r is valid, and reports whether it did. starved says that the checker ran out of time on an
// overloaded machine. explain describes a counterexample, and returns the operations that the report should show.
func (h *History[In, Out]) fail(checker string, r check.Result[In, Out], starved bool, explain func(check.Witness[In, Out]) (string, []check.Op[In, Out])) bool {
	h.t.Helper()
	h.mu.Lock()
	if worst := h.found.verdict; worst == "" || r.Verdict != check.Valid && worst != check.Invalid.String() {
		h.found.verdict = r.Verdict.String()
	}
	h.mu.Unlock()
	if r.Verdict == check.Unknown {
		f := finding.New(finding.Unknown, checker+": not checked")
		if starved || h.isStunted() {
			f, r.Reason = clients.Starved, r.Reason+clients.Overloaded
		}
		eventually.Error(h.t, f.Text(fmt.Sprintf("history: %s: not checked: %s\n%v%s", checker, r.Reason, h.snapshot().Counts(), h.lastErrors())))
	}
	for _, w := range r.Witnesses {
		text, shown := explain(w)
		summary, _, _ := strings.Cut(label(w.Key)+text, "\n")
		h.mu.Lock()
		h.found.witnesses = append(h.found.witnesses, witness[In, Out]{anomalies[checker], strings.TrimSuffix(summary, ":"), shown})
		h.mu.Unlock()
		for _, o := range shown {
			session.Current.Recording(scope.Named(h.t.Name())).Operation(h.t.Name(), o.Client, h.began.Add(o.Call), o.Return-o.Call, fmt.Sprintf("%+v", o.In), fmt.Sprintf("%+v", o.Out))
		}
		f := finding.Anomaly(checker, anomalies[checker])
		for _, o := range shown {
			f.ShownAt = max(f.ShownAt, finding.At(h.began.Add(max(o.Call, o.Return))))
		}
		failf(h.t, f, "history: %s%s", label(w.Key), text)
	}
	if r.More > 0 {
		failf(h.t, finding.Anomaly(checker, anomalies[checker]), "history: and at least %s", plural.Of(r.More, "more key"))
	}
	return r.Verdict != check.Valid
}

// isStunted reports whether an overloaded machine may be why the history has too little to check. Single operations that have all
// succeeded are the same on any machine.
func (h *History[In, Out]) isStunted() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	dependsOnTime := len(h.clients) > 0 || h.total.reads.failed+h.total.writes.failed > 0
	return dependsOnTime && h.rec.Stunted()
}

// mistake classifies a failure as a mistake in the test, not a bug in the system.
var mistake = finding.Finding{Kind: finding.Unusable}

// failf is like t.Errorf, but also passes the failure's classification to a trial of explore.Run.
func failf(t testing.TB, f finding.Finding, format string, args ...any) {
	t.Helper()
	capture.Errorf(t, "%v", f.Text(fmt.Sprintf(format, args...)))
}

// note logs a check that passed, in the format of dist's other routine log lines.
func note(t testing.TB, began time.Time, what string, detail any) {
	t.Helper()
	capture.Notef(t, "dist: history: %s in %v (%v)", what, time.Since(began).Round(10*time.Microsecond), detail)
}
