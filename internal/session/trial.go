package session

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/recording/summary"
	"github.com/distkit/dist/internal/session/tenant"
	"github.com/distkit/dist/internal/trial"
)

// adaptToTrial makes a need that of a trial: for new processes and empty directories, with a recording of its own.
func (s *Session) adaptToTrial(n *Need) error {
	t := n.request.Trial
	if name := n.merged.Program; n.config.Programs[name] == nil && n.config.Attach[name] != nil {
		return fmt.Errorf("dist: get a cluster for %s: a trial needs new processes, but [attach.%s] is already running: use a [program.NAME]", t.Name, name)
	}
	fresh := *n.config
	fresh.Cluster.Reuse = "never"
	n.config, n.merged.Shared = &fresh, false
	if !t.Discard && t.Recording() == nil {
		if r := recording.ForTrial(s.plans.Package(), n.config, s.report); r != nil {
			t.Record(r)
		}
	}
	return nil
}

// termsOf returns the terms of a trial's cluster, or those of an ordinary test for nil.
func termsOf(t *trial.Trial) lease.Terms {
	if t == nil {
		return lease.Terms{}
	}
	sinks := new(lease.Sinks)
	if r := t.Recording(); r != nil {
		sinks.Events, sinks.Logs = r.Sinks()
	}
	return lease.Terms{Disposable: true, MayMiss: true, Sinks: sinks, Assertions: &t.Assertions}
}

// countHits tells a trial what its faults have hit.
func countHits(h *tenant.Tenant) {
	for _, a := range private.Get(h.Lease).Applied() {
		if a.Op.Kind == fault.PowerOff { // its own hits are lost bytes, of which a careful store has none
			a.Hits = 1
		}
		if !a.Op.IsRepair() {
			h.Trial.Hit(a.Op.Kind, a.Hits)
		}
	}
}

// reportOf returns where a test is reported to distkit test. Of the trials of a test, the first stands for all.
func (s *Session) reportOf(t *trial.Trial) *summary.Writer {
	if t != nil {
		top, _, _ := strings.Cut(t.Name, "/")
		if first, _ := s.firstTrials.LoadOrStore(top, t); first != t {
			return nil
		}
	}
	return s.report
}
