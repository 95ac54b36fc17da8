package session

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Dir returns the directory of the package under test.
func (s *Session) Dir() string { return s.dir }

// Failing records the messages of a failed test, before Release. It returns the current positions of the functions that are still
// running on the test's nodes.
func (s *Session) Failing(h *tenant.Tenant, words []events.Event) (running []string) {
	s.outletOf(h.Scope).report.Fails(h.Test(), words)
	if rec := s.recordingOf(h); rec != nil {
		return rec.Failing(h, words)
	}
	return nil
}

// A Message is an entry for a test's log.
type Message struct {
	Body  any // a string, or an error that states its meaning
	Fails bool
}

// Release ends a lease, and returns what the test has to log. failing says that Failing was
// called. failed reports whether the test has failed since: a cleanup on a node may fail it.
func (s *Session) Release(ctx context.Context, h *tenant.Tenant, failing bool, failed func() bool) (log []Message) {
	logf := func(format string, args ...any) {
		log = append(log, Message{Body: inert.Text(fmt.Sprintf(format, args...))})
	}
	if mayRest(h) {
		standby.Hold()
	}
	defer standby.Release()
	s.inspector.Remove(h)
	scope.Nodes.Delete(h.Scope)
	o := s.outletOf(h.Scope)
	report := o.report
	// Coverage is written when a node exits, and counts only if the node exits before the tests end.
	reuse := testing.CoverMode() == "" && mayKeepIdle()
	rec, keep := s.recordingOf(h), h.Request.Config.Artifacts.Keep
	var uncollected atomic.Pointer[[]error] // an abandoned teardown may still be running
	simulation.BeforeRelease()
	r := s.manager.Release(ctx, h.Lease, reuse, func(problems bool) bool {
		bad := problems || failing || failed()
		if rec != nil && (bad || keep == "always") {
			errs := rec.Collect(h, h.Request.Config.Artifacts.Dirs)
			uncollected.Store(&errs)
		}
		return bad
	})
	o.leases.Add(-1)
	countHits(h)
	if errs := uncollected.Load(); errs != nil {
		for _, err := range *errs {
			logf("dist: %v", err)
		}
	}
	reported := failing
	for _, p := range foldProblems(r.Problems) {
		sweepHasReported := h.FailedInSweep.Load() && p.Diagnosis.Code == diagnostics.NodeHandlerPanic
		if failing && p.Noticed || sweepHasReported { // the test has failed, and has got this problem as an error
			continue
		}
		if p.Fails && !reported {
			reported = true
			report.Fails(h.Test(), []events.Event{{Text: p.Diagnosis.Line(p.Node), Outcome: events.Failed}})
		}
		log = append(log, Message{finding.Classify(finding.Unusable, p.Diagnosis).Text(p.Diagnosis.Error()), p.Fails})
		if p.Stacks != "" {
			what := cmp.Or(p.Node, "cluster")
			logf("dist: %s did not stop:\n%s", what, o.keep(h.Test()+"."+what+".stacks.txt", keep, []byte(p.Stacks)))
		}
	}
	for _, what := range r.Left {
		logf("dist: killed a process that had left its node's process group: %s", what)
	}
	if idle := fault.Idle(h.Faults().Applied()); idle != "" {
		r.Notes = append(r.Notes, idle)
		report.Idle(h.Test(), idle)
	}
	lost := append(s.cover.Notes(), r.Lost...)
	for _, note := range append(r.Notes, lost...) {
		logf("dist: %s", note)
	}
	report.Lost(h.Test(), lost)
	if h.FailedInSweep.Load() && !testing.Verbose() {
		r.Logs = nil
	}
	for _, said := range r.Logs {
		logf("%s's last log lines:\n%s", said.Node, prefixed(said.Node, said.Lines))
	}
	report.Released(h.Test())
	return log
}

// Finish records a test's outcome, after Release, and reports whether its artifacts are kept.
func (s *Session) Finish(h *tenant.Tenant, outcome string, panicking bool) (kept bool) {
	tenant.Current.Delete(h.Scope)
	return s.recordingOf(h).Ended(h, outcome, panicking)
}

// countHits adds the hits of a test's faults to its scope's tally.
func countHits(h *tenant.Tenant) {
	for _, a := range h.Faults().Applied() {
		if a.Op.Kind == fault.PowerOff { // its own hits count lost bytes, and a careful store loses none
			a.Hits = 1
		}
		if h.Scope.Tally.TooEarly(cmp.Or(a.Over, time.Now())) {
			a.Hits = 0
		}
		if !a.Op.IsRepair() {
			h.Scope.Tally.Hit(a.Op.Kind, a.Hits)
			h.Scope.Tally.Limit(a.Limits...)
		}
	}
}

func prefixed(name string, lines []string) string {
	var b strings.Builder
	for i, line := range lines {
		if i > 0 {
			b.WriteByte('\n')
		}
		b.WriteString(name + " | " + line)
	}
	return b.String()
}
