package explore

import (
	"context"
	"errors"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/campaign/gotest"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/nodes"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file has what the sweeps of a service have in common.

// A binder makes the scenario of a sweep for one kind of subject, as far as that does not depend on the options that all share.
// abort ends the sweep with an error.
type binder func(o options, abort context.CancelCauseFunc) (exchange.Scenario, error)

var errNilFunction = errors.New("the group, request or check is nil")

// sweepService performs the sweep of a function, and fails t if that reaches no verdict.
func sweepService(t testing.TB, function string, opts []Option, bind binder, run func(context.Context, testing.TB, exchange.Scenario) error) {
	t.Helper()
	ctx, stop := gotest.SweepContext(t)
	defer stop()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	o := collect(function, opts)
	scenario, err := bind(o, abort)
	if err == nil {
		err = configure(&scenario, o)
	}
	if err == nil {
		err = run(ctx, t, scenario)
	}
	if err != nil && t.Skipped() { // a function of the test has called t.Skip, which could end only its own goroutine
		t.SkipNow()
	}
	if err != nil {
		capture.Errorf(t, "%v", finding.Classify(finding.Unusable, err).Text("explore."+function+": "+err.Error()))
	}
}

// onNodes returns the binder for a group of nodes.
func onNodes(t testing.TB, group *dist.Cluster, check exchange.Check, requests ...func(context.Context, *dist.Node, string) error) binder {
	return func(o options, _ context.CancelCauseFunc) (exchange.Scenario, error) {
		if group == nil {
			return exchange.Scenario{}, errNilFunction
		}
		g := nodes.New(t, group)
		s := exchange.Scenario{Subject: g, Check: check, CheckIsStub: source.OnlyReturnsNil(check), Before: g.Bind(o.before), Started: g.BindStarted(o.started)}
		for _, request := range requests {
			s.Requests = append(s.Requests, g.Bind(request))
		}
		return s, nil
	}
}

// configure validates a scenario and applies the options to it.
func configure(s *exchange.Scenario, o options) error {
	switch {
	case s.Requests[0] == nil || s.Check == nil:
		return errNilFunction
	case s.Requests[len(s.Requests)-1] == nil:
		return errors.New("the second request is nil")
	}
	ways, err := selectWays(tap.Ways, o, "way to break an exchange")
	if err != nil {
		return err
	}
	if o.lease > faultplan.MaxLease {
		return leaseError(o.lease)
	}
	s.Ways, s.Lease, s.AllowErrors, s.Except = ways, o.lease, o.allowErrors, o.except
	if o.only != nil {
		s.Named = ways
	}
	return o.err
}
