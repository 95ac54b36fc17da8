package session

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/summary"
	"github.com/distkit/dist/internal/tenant"
	"github.com/distkit/dist/internal/trial"
)

// trials is what a session knows of the trials of explore.Run. There may be any number of them, so
// only the first of a test is remembered.
type trials struct {
	recordings sync.Map     // of *recording.Recording, by the trial's name
	first      sync.Map     // of *trial.Trial, by the top-level test
	leases     atomic.Int32 // that trials have now
}

// stalled is [watchStall] for a trial. It waits for capacity as long as another trial is going to free
// some. Whoever else has a cluster may be the enclosing test, or be waiting for it.
func (t *trials) stalled() bool { return t.leases.Load() == 0 }

// adaptToTrial makes a need that of a trial: for new processes and empty directories, with a recording of its own.
func (s *Session) adaptToTrial(n *Need) error {
	t := n.request.Trial
	if name := n.merged.Program; n.config.Programs[name] == nil && n.config.Attach[name] != nil {
		return fmt.Errorf("dist: get a cluster for %s: a trial needs new processes, but [attach.%s] runs already: use a [program.NAME]", t.Name, name)
	}
	fresh := *n.config
	fresh.Cluster.Reuse = "never"
	n.config, n.merged.Shared = &fresh, false
	if !t.Discard && s.Recording(t.Name) == nil {
		if r := recording.ForTrial(t, s.plans.Package(), n.config, s.report, func() { s.trials.recordings.Delete(t.Name) }); r != nil {
			s.trials.recordings.Store(t.Name, r)
		}
	}
	return nil
}

// releasedByTrial tells a trial what its faults have hit.
func (s *Session) releasedByTrial(t *trial.Trial, h *tenant.Tenant) {
	s.trials.leases.Add(-1)
	for _, a := range private.Get(h.Lease).Applied() {
		if !a.Op.IsRepair() {
			t.Hit(a.Op.Kind, a.Hits)
		}
	}
}

// reportOf returns where a test is reported to distkit test. Of the trials of a test, the first stands for all.
func (s *Session) reportOf(test string) *summary.Writer {
	if t := trial.Named(test); t != nil {
		top, _, _ := strings.Cut(test, "/")
		if first, _ := s.trials.first.LoadOrStore(top, t); first != t {
			return nil
		}
	}
	return s.report
}
