package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/node/profile"
	"github.com/distkit/dist/internal/cluster/session/bootstrap"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// A Request is one call of Require.
type Request struct {
	scope.ID
	Options requirement.Requirement
	At      string // file:line of the call
}

// Check returns a diagnosis if no cluster can be requested in the context from which r was made.
func (s *Session) Check(r Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.began && s.plans.OwnMain():
		return r.misuse(diagnostics.BootstrapTestMain, diagnostics.Failure{OwnTestMain: true})
	case !s.began: // otherwise the generated TestMain would have called Begin
		return r.misuse(diagnostics.BootstrapMissing, diagnostics.Failure{})
	case r.FuzzInput:
		return r.misuse(diagnostics.UseFuzz, diagnostics.Failure{})
	}
	return nil
}

// Conflict returns a diagnosis if r cannot share the cluster that its test, or a parent, has.
func (r Request) Conflict(h *tenant.Tenant) error {
	err := h.Admits(r.Options)
	if err == nil {
		return nil
	}
	return r.misuse(diagnostics.UseConflict, diagnostics.Failure{Err: err, Details: []string{
		fmt.Sprintf("%s: %s has %s", h.At, h.Test(), bootstrap.Describe(h.Request.Requirement, h.Size())),
		fmt.Sprintf("%s: %s asks for %s", r.At, r.Path, bootstrap.Describe(r.Options, 0)),
	}})
}

// LateParallel returns the diagnosis for a test that has called t.Parallel after r.
func (r Request) LateParallel() error {
	return r.misuse(diagnostics.UseParallel, diagnostics.Failure{})
}

// A Need is what a test asks for, merged from its plan, its Require and the configuration.
type Need struct {
	Warnings []string // about the configuration; only the first test gets them
	Advice   string   // for the test's log, once it has its cluster
	Debugged []string // nodes that are to wait for a debugger

	request Request
	merged  requirement.Requirement
	faults  bool // the test may inject network faults
	disks   bool // the test may inject disk faults
	config  *config.Config
}

// Resolve finds out what a test needs. It must run on the test's goroutine, whose stack leads
// to the directive. An error is a diagnosis; Warnings are valid even then.
func (s *Session) Resolve(ctx context.Context, r Request) (Need, error) {
	n := Need{request: r}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.plans.All()) == 0 {
		return n, r.misuse(diagnostics.BootstrapMissing, diagnostics.Failure{OwnTestMain: true})
	}
	plan, ok := s.plans.Find(r.Top)
	isEmbedded := needs.Embeds(plan.Requirement)
	if !ok {
		if plan, ok = unplanned(r.Top, r.Options); !ok {
			return n, r.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Name: r.Top})
		}
		n.Advice = adviseDirective(r.Top, r.Options)
	}
	if needs.Embeds(r.Options) && !isEmbedded { // it has not been built for them
		err := errors.New("the test asks for embedded nodes, and its plan has none: add the word embedded to its directive")
		return n, r.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Name: r.Top, Err: err})
	}
	if err := s.plans.Outdated(s.dir, plan, r.At); err != nil {
		return n, r.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Name: r.Top, Err: err})
	}
	err := s.noteRealCluster(r, plan)
	if err != nil {
		return n, err
	}
	s.prepare()
	if n.config, err = s.configured(ctx, r.Name, slices.Concat(needs.Programs(plan.Requirement), needs.Programs(r.Options))); err != nil {
		return n, err
	}
	if !s.warned {
		s.warned, n.Warnings = true, n.config.Warnings
	}
	if n.Debugged, err = readDebug(); err != nil {
		return n, err
	}
	takesAnyFault := simulated.On && needs.Embeds(plan.Requirement) // whether or not distgen has seen it
	n.faults, n.disks = plan.Faults || takesAnyFault, plan.Disks || takesAnyFault
	if n.merged, err = bootstrap.Effective(plan.Requirement, r.Options); err != nil {
		return n, r.misuse(diagnostics.UseConflict, diagnostics.Failure{Err: err, Source: diagnostics.SourceDirective, Details: []string{
			"the plan of this package: " + bootstrap.Describe(plan.Requirement, 0),
			fmt.Sprintf("%s: asks for %s", r.At, bootstrap.Describe(r.Options, 0)),
		}})
	}
	if len(n.Debugged) > 0 {
		n.config, n.merged.Timeout = patient(n.config), 0
	}
	if r.Scope.Isolated {
		err = s.isolate(&n)
	}
	return n, err
}

// configured returns the configuration for a test that runs some programs. s.mu is held.
func (s *Session) configured(ctx context.Context, test string, programs []string) (*config.Config, error) {
	c, err := s.configuration(programs)
	if err != nil {
		f := diagnostics.Failure{Phase: diagnostics.PhaseConfig, Op: "get a cluster for " + test, Name: test, Err: err}
		if errors.As(err, new(syscall.Errno)) { // the file cannot be read, as opposed to being invalid
			diagnostics.Gather(ctx, &f)
		}
		return nil, diagnostics.Diagnose(f)
	}
	return c, nil
}

// Acquire waits for the cluster that a test needs. It calls announce with the reason for a long wait. During the lease, say
// receives what nodes log through dist.T.
func (s *Session) Acquire(ctx context.Context, n Need, announce func(reason string), say func(node string, w nodeproto.Words) error) (*tenant.Tenant, error) {
	name, o := n.request.Path, s.outletOf(n.request.Scope)
	began := time.Now()
	standby.Hold() // until the lease is released
	s.inspector.ListenSoon(s.plans.Package())
	report := o.report
	report.Wants(name)
	flags := gobuild.OwnFlags
	if needs.Programs(n.merged) != nil || o.terms.Preemptible && len(n.config.Instrument) > 0 {
		flags = gobuild.TestFlags
	}
	request := manager.Request{
		Test: name, Package: s.plans.Package(), Requirement: n.merged, Faults: n.faults, Disks: n.disks, Config: n.config, Short: testing.Short(), OwnTestMain: s.plans.OwnMain(),
		Flags: flags(testing.CoverMode()), CoverDir: s.cover.Nodes, ProgramCoverDir: s.cover.Programs, Profiled: profile.Requested(),
		Debug: lease.Debug{Nodes: n.Debugged, Tell: Tell},
		Say:   say,
		Terms: o.terms,
		Announce: func(reason string) {
			report.Waits(name, reason)
			o.recording.Print(name, "dist: waiting: "+reason)
			announce(reason)
		},
	}
	h := &tenant.Tenant{At: n.request.At, Began: began, Scope: n.request.Scope}
	var err error
	o.ask(func(stalled func() bool) {
		request.Stalled = stalled
		if h.Lease, err = s.manager.Acquire(ctx, request); err == nil {
			o.leases.Add(1)
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		standby.Release()
		return nil, err
	}
	tenant.Current.Set(h.Scope, h)
	scope.Nodes.Set(h.Scope, h.PIDs)
	s.inspector.Add(h)
	s.shared.place(n.config.Artifacts.Dir, s.plans.Package())
	s.recordingOf(h).Began(h)
	s.recordingOf(h).OpenSoon()
	report.Leased(h.Lease)
	if mayRest(h) {
		standby.Release()
	}
	return h, nil
}

// mayRest reports whether a lease lets dist enter standby. With only embedded nodes on real Go, a test was written without dist, and
// may look for leaked goroutines at any time.
func mayRest(h *tenant.Tenant) bool {
	return !simulated.On && !slices.ContainsFunc(h.Nodes, func(n *manager.Node) bool { return !n.IsEmbedded() })
}

// unplanned returns an entry for a test that the bootstrap does not know, if the options of its call specify what it needs.
// distgen cannot see that a test asks for a cluster through the method of a suite, or through a spec.
func unplanned(top string, options requirement.Requirement) (requirement.Test, bool) {
	return requirement.Test{Name: top}, top != "" && needs.Format(options) != ""
}

// adviseDirective returns the advice that is logged for such a test.
func adviseDirective(top string, has requirement.Requirement) string {
	return fmt.Sprintf("dist: distgen cannot tell that %s needs a cluster: add //dist:%v above it so that distkit test -only runs it", top, needs.Format(has))
}
