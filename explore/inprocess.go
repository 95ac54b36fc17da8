package explore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/copies"
	"github.com/distkit/dist/internal/sweep/exchange/nodes"
	"github.com/distkit/dist/internal/sys/testflag"
)

// A Service is code that is swept in the test's own process, against servers that the test already has. C is the type of one copy of
// that code, such as a *sql.DB or a repository. [InProcess] returns one.
type Service[C any] struct {
	source *copies.Source[C]
	swept  *atomic.Bool
	before func(ctx context.Context, c C, id string) error // may be nil
}

// InProcess returns a service whose sweeps need no directive, no TestMain and no node:
//
//	shop := explore.InProcess(t, func(ctx context.Context, via func(address string) string) (*sql.DB, error) {
//		return sql.Open("pgx", via(os.Getenv("DATABASE_URL")))
//	})
//	shop.Before(addShow).Interleavings(t, book, book, soldOnce)
//
// Each sweep calls open once for each copy that it needs, as if those were replicas: two serve the requests, a third serves the
// checks and is never held or broken, and a new one replaces each that is killed. So open runs in the middle of a sweep too, and
// must not destroy data, as by emptying tables. The sweep opens a few more copies to test that, and fails with "not checked" if
// data is lost. open has to return within a minute. When a copy ends, so does its ctx. Then its method Close is called, if it has
// one that takes nothing or a context.
//
// open may also return the same client each time, or store it in a package variable. dist notices that from the traffic, which
// takes more calls of open, and then treats the service as a single copy, which also serves the checks. A client that open
// makes only once stays open for all sweeps of the service, until t ends. Parallel sweeps that share a client fail, and say
// so.
//
// via returns its argument with the address of a proxy in it, through which dist sees, holds and breaks the copy's exchanges. It
// takes a URL, a DSN of libpq or MySQL, host:port, or the path of a Unix socket. Call it for each server, or pass the
// server's address to [Except]. An address that it cannot read or reach fails the sweep. So does an ambiguous address, which
// different drivers would read as different servers, and one whose host name TLS needs but the proxy's address would
// replace.
//
// dist touches only the connections that it carries: it never stops or configures a server, and the rows that the requests write
// stay there. InProcess needs nothing of Linux. docs/services.md has an example, and docs/reference/in-process.md the rules.
func InProcess[C any](t testing.TB, open func(ctx context.Context, via func(address string) string) (C, error)) Service[C] {
	t.Helper()
	if open == nil {
		t.Fatal("explore.InProcess: the function is nil")
	}
	source := copies.NewSource(open)
	t.Cleanup(source.Close)
	return Service[C]{source: source, swept: expectSweep(t)}
}

// expectSweep returns a flag, and fails t if it would pass without setting it.
func expectSweep(t testing.TB) *atomic.Bool {
	t.Helper()
	swept := new(atomic.Bool)
	account.Open(t)
	t.Cleanup(func() {
		t.Helper()
		leavesOutSubtests := strings.Contains(testflag.Value("run"), "/") || testflag.Value("skip") != ""
		if !t.Failed() && !t.Skipped() && !leavesOutSubtests {
			account.Settle(t, evidence.Faultless.Item("", swept.Load(), evidence.Always, "the result of explore.InProcess was never swept, so it has tested nothing"))
		}
	})
	return swept
}

// Before returns a service whose sweeps call f before each run, with the first copy and the run's id. Nothing is broken or held
// meanwhile, so this is the place to create what the requests change. If calls of Before are chained, their functions run in
// that order. s does not change.
func (s Service[C]) Before(f func(ctx context.Context, c C, id string) error) Service[C] {
	earlier := s.before
	s.before = func(ctx context.Context, c C, id string) error {
		if f == nil {
			return errors.New("it is nil")
		}
		if earlier != nil {
			if err := earlier(ctx, c, id); err != nil {
				return err
			}
		}
		return f(ctx, c, id)
	}
	return s
}

// Interleavings is like the function [Interleavings]: it runs first on one copy and second on another, in one order of their
// exchanges after another, and calls check after each. The errors in calls are those that the two have returned, with their types.
// If an order fails, both then run on one copy, so that the result can say whether only replicas have the race.
//
// The options are [Lease] and [Except].
func (s Service[C]) Interleavings(t testing.TB,
	first, second func(ctx context.Context, c C, id string) error,
	check func(ctx context.Context, c C, id string, calls []error) error,
	opts ...Option,
) {
	t.Helper()
	sweepService(t, forInterleavings, opts, s.bind(t, check, first, second), exchange.Interleave)
}

// Exchanges is like the function [Exchanges]: it breaks each exchange of request in turn, retries the request with the same id, and
// calls check. To kill a copy, it cuts all its connections for good, and opens a new one. A background worker in another
// copy may finish what a broken request has begun, and hide a bug. If that may have happened, the run is repeated with only
// one copy.
//
// The options are [Lease], [AllowErrors], [Except], [Only] and [Without].
func (s Service[C]) Exchanges(t testing.TB,
	request func(ctx context.Context, c C, id string) error,
	check func(ctx context.Context, c C, id string, calls []error) error,
	opts ...Option,
) {
	t.Helper()
	sweepService(t, forExchanges, opts, s.bind(t, check, request), exchange.Run)
}

func (s Service[C]) bind(t testing.TB, check func(context.Context, C, string, []error) error, requests ...func(context.Context, C, string) error) binder {
	return func(o options, abort context.CancelCauseFunc) (exchange.Scenario, error) {
		const needsNode = "the option %s takes a *dist.Node, and InProcess has none: %s"
		if s.source == nil {
			return exchange.Scenario{}, errors.New("the Service is the zero value: get it from InProcess")
		}
		s.swept.Store(true)
		switch {
		case o.before != nil:
			return exchange.Scenario{}, fmt.Errorf(needsNode, "Before", "use the method Before")
		case o.started != nil:
			return exchange.Scenario{}, fmt.Errorf(needsNode, "Started", "do that work in the function given to InProcess")
		}
		set := s.source.Set(t, abort, nodes.HasLinks(t))
		scenario := exchange.Scenario{Subject: set, Opener: set, Check: set.BindCheck(check), Before: set.BindBefore(s.before), ComparesWithOne: true}
		scenario.CheckIsStub = source.OnlyReturnsNil(check)
		for _, request := range requests {
			scenario.Requests = append(scenario.Requests, set.Bind(request))
		}
		return scenario, nil
	}
}
