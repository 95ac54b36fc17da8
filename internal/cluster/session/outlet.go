package session

import (
	"fmt"
	"path"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/runtime/manager"
)

// An outlet receives all output about a test: its recording, artifacts and report. Scripted tests share the session's outlet, and
// an isolated scope has its own.
type outlet struct {
	recording *recording.Recording // nil if nothing is recorded
	artifacts artifacts.Store
	report    *leaselog.Writer // nil unless distkit test has asked for a report
	told      told
	leases    *atomic.Int32 // counts the leases of this kind of scope: scripted tests, or trials
	terms     lease.Terms
}

// Witness is set in the scope of each trial, and judges the exits of its nodes.
var Witness scope.Key[lease.Witness]

var (
	ownOutlet  scope.Key[*outlet]
	firstChild scope.Key[*scope.Scope] // in a top-level test: the first isolated scope below it
)

func (s *Session) outletOf(sc *scope.Scope) *outlet {
	if !sc.Isolated {
		return &s.shared
	}
	if o := ownOutlet.Get(sc); o != nil {
		return o
	}
	o := &outlet{
		leases: &s.stalls.trials,
		terms: lease.Terms{
			Disposable: true, Preemptible: true, AllRaces: true, FinishBuilds: true, MayMiss: sc.MayMiss, Search: path.Dir(sc.Name),
			Witness: Witness.Get(sc), Sinks: new(lease.Sinks), Sometimes: sc.Tally.Sometimes,
		},
	}
	if firstChild.Default(sc.Top(), sc) == sc { // the first trial represents all trials of its test in the report
		o.report = s.shared.report
	}
	return ownOutlet.Default(sc, o)
}

// Recording returns where a scope is recorded; nil if it is not.
func (s *Session) Recording(sc *scope.Scope) *recording.Recording { return s.outletOf(sc).recording }

// notCovered implements scope.NotCovered.
func (s *Session) notCovered(test string, lines []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shared.report.NotCovered(test, lines)
	s.shared.recording.NotCovered(test, lines)
}

// recordingOf returns the recording, or nil if the test's configuration keeps nothing.
func (s *Session) recordingOf(h *tenant.Tenant) *recording.Recording {
	if h.Request.Config.Artifacts.Keep == "never" {
		return nil
	}
	return s.Recording(h.Scope)
}

// isolate makes a request ask for new processes and empty directories, and gives its scope a recording.
func (s *Session) isolate(sc *scope.Scope, r *manager.Request) error {
	if name := r.Requirement.Program; r.Config.Programs[name] == nil && r.Config.Attach[name] != nil {
		return fmt.Errorf("dist: get a cluster for %s: a trial needs new processes, but [attach.%s] is already running: use a [program.NAME]", sc.Name, name)
	}
	fresh := *r.Config
	fresh.Cluster.Reuse = "never"
	if sc.Discard {
		fresh.Artifacts.Keep = "never"
	}
	r.Config, r.Requirement.Shared = &fresh, false
	if o := s.outletOf(sc); o.recording == nil {
		o.place(r.Config.Artifacts.Dir, s.plans.Package())
		if o.recording = recording.NewOwn(sc, s.plans.Package(), r.Config, &o.artifacts, s.shared.report); o.recording != nil {
			o.terms.Sinks.Events, o.terms.Sinks.Logs = o.recording.Sinks()
		}
	}
	return nil
}

// place directs the artifacts of a package to the configured directory.
func (o *outlet) place(dir, pkg string) {
	base, err := artifacts.Base(dir)
	if err != nil {
		o.artifacts.Nowhere(err)
		return
	}
	o.artifacts.Of(base, pkg)
}

// keep writes a file of stacks, if the keep setting allows it. It returns a line that says where the file is, or why it was not
// written.
func (o *outlet) keep(name, setting string, data []byte) string {
	if setting == "never" {
		return `    not kept: keep = "never" in [artifacts]`
	}
	file, err := o.artifacts.Write(name, data)
	if err != nil {
		return "    " + err.Error()
	}
	return "    all goroutines: " + file
}
