package exchange_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/load"
)

// This file tests when a sweep without a failure passes, is skipped, or is not checked.

// bothSweeps has the two kinds of sweep, with a check that accepts anything.
var bothSweeps = map[string]func(*service) *result{
	"Exchanges": func(s *service) *result {
		s.Check = anything
		return s.sweep()
	},
	"Interleavings": func(s *service) *result {
		s.atomic = true
		return s.interleaveWith(anything)
	},
}

var readsAndWrites = sends("GET", "ADD")

//dist:nodes=2 reuse
func TestNamedWayHasToHit(t *testing.T) {
	c := dist.Require(t)
	for way, gap := range map[tap.Way]string{tap.EOF: "", tap.Refused: "", tap.ErrorReply: "hit:error-reply"} {
		simulate(t, c, string(way), idempotent, func(t *testing.T, s *service) {
			s.Ways = []tap.Way{tap.LostReply, way}
			s.Named = s.Ways
			s.sweep().wantPassOr(gap)
		})
	}
	simulate(t, c, "not named", idempotent, func(t *testing.T, s *service) {
		s.Ways = []tap.Way{tap.LostReply, tap.ErrorReply}
		r := s.sweep()
		r.wantPass()
		r.wantSummary("dist does not know the protocol of db")
	})
}

//dist:nodes=2 reuse
func TestDialsThatCannotBeRefused(t *testing.T) {
	c, ways := dist.Require(t), []tap.Way{tap.LostReply, tap.Refused}
	simulate(t, c, "without tracing", idempotent, func(t *testing.T, s *service) {
		s.Ways, s.untraced = ways, true
		s.sweep().wantSkip("fault:refused")
	})
	simulate(t, c, "named", idempotent, func(t *testing.T, s *service) {
		s.Ways, s.Named, s.untraced = ways, ways, true
		s.sweep().wantUnchecked("fault:refused")
	})
	simulate(t, c, "the service stops dialing", func(o *order) error {
		if o.run > recorded+8 { // after the runs of lost-reply
			return nil
		}
		return idempotent(o)
	}, func(t *testing.T, s *service) {
		s.Ways, s.Check = ways, anything
		r := s.sweep()
		r.wantPass()
		r.wantSummary("not hit: refused")
	})
}

//dist:nodes=2 reuse
func TestServerThatIsNoNode(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		address, except string
		fromRun         int
		gap, note       string
	}{
		"a database":        {address: "192.0.2.1:5432", gap: "server"},
		"left out":          {address: "192.0.2.1:5432", except: ":5432"},
		"another is":        {address: "192.0.2.1:5432", except: ":6379", gap: "server"},
		"a name server":     {address: "192.0.2.1:53", note: "not swept: the group also dials 192.0.2.1:53"},
		"after the records": {address: "192.0.2.1:5432", fromRun: serialRuns, note: "not swept: the group also dials"},
	} {
		for kind, sweep := range bothSweeps {
			simulate(t, c, name+"/"+kind, readsAndWrites, func(t *testing.T, s *service) {
				s.Except = strings.Fields(test.except)
				s.untapped = func() ([]netip.AddrPort, error) {
					if len(s.runs) < test.fromRun {
						return nil, nil
					}
					return []netip.AddrPort{netip.MustParseAddrPort(test.address)}, nil
				}
				r := sweep(s)
				r.wantPassOr(test.gap)
				r.wantSummary(test.note)
			})
		}
	}
}

//dist:nodes=2 reuse
func TestRequestThatIgnoresItsID(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		key    func(*order) string
		before exchange.Request
		gap    string
	}{
		"the same bytes":   {key: fixed, gap: "id"},
		"a key of its own": {key: func(o *order) string { return fmt.Sprint("row", o.run) }},
		"renewed data":     {key: fixed, before: func(context.Context, int, string) error { return nil }},
	} {
		for kind, sweep := range bothSweeps {
			simulate(t, c, name+"/"+kind, nil, func(t *testing.T, s *service) {
				s.Before = test.before
				s.Requests[0] = func(ctx context.Context, member int, id string) error {
					o := &order{service: s, ctx: ctx, id: id, node: member}
					s.do(func() {
						if s.runs == nil || s.runs[len(s.runs)-1].id != id {
							s.runs = append(s.runs, &story{id: id})
						}
						o.run = len(s.runs)
					})
					return about(test.key, readsAndWrites)(o)
				}
				sweep(s).wantPassOr(test.gap)
			})
		}
	}
}

//dist:nodes=2 reuse
func TestLateWork(t *testing.T) {
	c := dist.Require(t)
	for kind, sweep := range bothSweeps {
		simulate(t, c, "is waited for/"+kind, func(o *order) error {
			time.AfterFunc(60*time.Millisecond, func() { o.query("FILL") })
			return readsAndWrites(o)
		}, func(t *testing.T, s *service) {
			if sweep(s).wantPass(); kind == "Exchanges" {
				s.wantBroken("ORDER GET ADD FILL")
			}
		})
		var previous *order
		simulate(t, c, "is always a run behind/"+kind, func(o *order) error {
			var behind *order
			o.do(func() { behind, previous = previous, o })
			if behind != nil && behind.id != o.id {
				behind.query("TIDY")
			}
			return readsAndWrites(o)
		}, func(t *testing.T, s *service) { sweep(s).wantSkip("late") })
	}
}

//dist:nodes=2 reuse
func TestTimeoutsOnAnOverloadedMachine(t *testing.T) {
	c := dist.Require(t)
	load.Assumed = load.Starved
	defer func() { load.Assumed = 0 }()
	for name, test := range map[string]struct {
		from, to int // the runs in which the check times out
		passes   bool
	}{
		"in a recording": {5, 5, true},
		"in later runs":  {serialRuns + 1, serialRuns + 2, true},
		"from the start": {1, 1000, false},
		"from then on":   {serialRuns + 1, 1000, false},
	} {
		for _, kind := range []string{"Exchanges", "Interleavings"} {
			simulateOrders(t, c, name+"/"+kind, readsAndWrites, func(t *testing.T, s *service) {
				s.Check = func(ctx context.Context, _ string, _ []error) error {
					var run int
					if s.do(func() { run = len(s.runs) }); test.from <= run && run <= test.to {
						<-ctx.Done()
					}
					return ctx.Err()
				}
				var r *result
				if kind == "Exchanges" {
					r = s.sweep()
				} else {
					r = s.interleaveWith(s.Check)
				}
				if test.passes {
					r.wantPass()
				} else {
					r.wantSkip("load")
				}
			})
		}
	}
}

//dist:nodes=2 reuse
func TestOrdersThatAreHardToForce(t *testing.T) {
	c := dist.Require(t)
	// shortUntil returns a handler that has only its first commands from the first preemption up to some run.
	shortUntil := func(run int, first ...string) func(*order) error {
		return func(o *order) error {
			if o.run > serialRuns && o.run <= run {
				return sends(first...)(o)
			}
			return sends("GET", "ADD", "COMMIT")(o)
		}
	}
	simulateOrders(t, c, "for a while", shortUntil(serialRuns+20, "GET", "ADD"), func(t *testing.T, s *service) {
		s.interleaveWith(anything).wantPass()
	})
	simulateOrders(t, c, "for good", shortUntil(1000, "GET", "ADD"), func(t *testing.T, s *service) {
		s.interleaveWith(anything).wantSkip("order")
	})
	simulateOrders(t, c, "all of them, on a busy machine", shortUntil(1000, "GET"), func(t *testing.T, s *service) {
		exchange.SetIdleCPUs(t, func() float64 { return 0 })
		s.interleaveWith(anything).wantSkip("order")
	})
}
