package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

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

// A Caller is a test that calls Require.
type Caller struct {
	scope.ID
	At string // file:line of the call
}

// Check returns a diagnosis if no cluster can be requested in the caller's context.
func (s *Session) Check(c Caller) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.began && s.plans.OwnMain():
		return c.misuse(diagnostics.BootstrapTestMain, diagnostics.Failure{OwnTestMain: true})
	case !s.began: // otherwise the generated TestMain would have called Begin
		return c.misuse(diagnostics.BootstrapMissing, diagnostics.Failure{})
	case c.FuzzInput:
		return c.misuse(diagnostics.UseFuzz, diagnostics.Failure{})
	}
	return nil
}

// Conflict returns a diagnosis if the cluster that the caller or a parent has does not fit the options.
func (c Caller) Conflict(h *tenant.Tenant, options requirement.Requirement) error {
	err := h.Admits(options)
	if err == nil {
		return nil
	}
	return c.misuse(diagnostics.UseConflict, diagnostics.Failure{Err: err, Details: []string{
		fmt.Sprintf("%s: %s has %s", h.At, h.Test(), bootstrap.Describe(h.Request.Requirement, h.Size())),
		fmt.Sprintf("%s: %s asks for %s", c.At, c.Path, bootstrap.Describe(options, 0)),
	}})
}

// LateParallel returns the diagnosis for a test that has called t.Parallel after Require.
func (c Caller) LateParallel() error {
	return c.misuse(diagnostics.UseParallel, diagnostics.Failure{})
}

// Notes are what Resolve has to say in the test's log.
type Notes struct {
	Warnings []string // about the configuration; only the first test gets them
	Advice   string   // for when the test has its cluster
}

// Resolve merges a test's plan, the options of its Require and the configuration into a request. It must run on the test's
// goroutine, whose stack leads to the directive. An error is a diagnosis; the warnings are valid even then.
func (s *Session) Resolve(ctx context.Context, c Caller, options requirement.Requirement) (request manager.Request, notes Notes, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.plans.All()) == 0 {
		return request, notes, c.misuse(diagnostics.BootstrapMissing, diagnostics.Failure{OwnTestMain: true})
	}
	plan, ok := s.plans.Find(c.Top)
	isEmbedded := needs.Embeds(plan.Requirement)
	if !ok {
		if plan, ok = unplanned(c.Top, options); !ok {
			return request, notes, c.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Name: c.Top})
		}
		notes.Advice = adviseDirective(c.Top, options)
	}
	if needs.Embeds(options) && !isEmbedded { // it has not been built for them
		err := errors.New("the test asks for embedded nodes, and its plan has none: add the word embedded to its directive")
		return request, notes, c.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Name: c.Top, Err: err})
	}
	if err := s.plans.Outdated(s.dir, plan, c.At); err != nil {
		return request, notes, c.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Name: c.Top, Err: err})
	}
	if err := s.noteRealCluster(c, plan); err != nil {
		return request, notes, err
	}
	s.prepare()
	if request.Config, err = s.configured(ctx, c.Name, slices.Concat(needs.Programs(plan.Requirement), needs.Programs(options))); err != nil {
		return request, notes, err
	}
	if !s.warned {
		s.warned, notes.Warnings = true, request.Config.Warnings
	}
	if request.Debug.Nodes, err = readDebug(); err != nil {
		return request, notes, err
	}
	takesAnyFault := simulated.On && needs.Embeds(plan.Requirement) // whether or not distgen has seen it
	request.Faults, request.Disks = plan.Faults || takesAnyFault, plan.Disks || takesAnyFault
	if request.Requirement, err = bootstrap.Effective(plan.Requirement, options); err != nil {
		return request, notes, c.misuse(diagnostics.UseConflict, diagnostics.Failure{Err: err, Source: diagnostics.SourceDirective, Details: []string{
			"the plan of this package: " + bootstrap.Describe(plan.Requirement, 0),
			fmt.Sprintf("%s: asks for %s", c.At, bootstrap.Describe(options, 0)),
		}})
	}
	if len(request.Debug.Nodes) > 0 {
		request.Config, request.Requirement.Timeout = patient(request.Config), 0
	}
	if c.Scope.Isolated {
		err = s.isolate(c.Scope, &request)
	}
	return request, notes, err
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

// Acquire waits for the cluster of a request from Resolve. The caller has set its Announce and Say.
func (s *Session) Acquire(ctx context.Context, c Caller, request manager.Request) (_ *tenant.Tenant, err error) {
	o := s.outletOf(c.Scope)
	h := &tenant.Tenant{At: c.At, Began: time.Now(), Scope: c.Scope}
	standby.Hold() // until the lease is released
	s.inspector.ListenSoon(s.plans.Package())
	o.report.Wants(c.Path)
	s.complete(&request, c.Path, o)
	if c.Scope.Isolated {
		h.Lease, err = s.acquireAsTrial(ctx, request)
	} else {
		request.Stalled = testsAreStalled()
		h.Lease, err = s.manager.Acquire(ctx, request)
	}
	if err == nil {
		o.leases.Add(1)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		standby.Release()
		return nil, err
	}
	tenant.Current.Set(h.Scope, h)
	scope.Nodes.Set(h.Scope, h.PIDs)
	s.inspector.Add(h)
	s.shared.place(request.Config.Artifacts.Dir, s.plans.Package())
	s.recordingOf(h).Began(h)
	s.recordingOf(h).OpenSoon()
	o.report.Leased(h.Lease)
	if mayRest(h) {
		standby.Release()
	}
	return h, nil
}

// complete adds to the request of a test what this test binary and the test's outlet determine.
func (s *Session) complete(request *manager.Request, test string, o *outlet) {
	flags := gobuild.OwnFlags
	if needs.Programs(request.Requirement) != nil || o.terms.Preemptible && len(request.Config.Instrument) > 0 {
		flags = gobuild.TestFlags
	}
	request.Test, request.Package, request.OwnTestMain = test, s.plans.Package(), s.plans.OwnMain()
	request.Short, request.Flags, request.Profiled = testing.Short(), flags(testing.CoverMode()), profile.Requested()
	request.CoverDir, request.ProgramCoverDir = s.cover.Nodes, s.cover.Programs
	request.Debug.Tell, request.Terms = Tell, o.terms
	announce := request.Announce
	request.Announce = func(reason string) {
		o.report.Waits(test, reason)
		o.recording.Print(test, "dist: waiting: "+reason)
		announce(reason)
	}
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
