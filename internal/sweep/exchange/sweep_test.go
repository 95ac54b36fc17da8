package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

const envExchange = "DIST_EXCHANGE"

// recorded is the number of runs before the first fault: three to warm up, and five recordings.
const recorded = 8

// sends returns a handler that sends some commands, until one fails.
func sends(commands ...string) func(*order) error {
	return func(o *order) error {
		for _, command := range commands {
			if _, err := o.query(command); err != nil {
				return err
			}
		}
		return nil
	}
}

var (
	idempotent = sends("SET")
	blind      = sends("ADD")
)

// checksFirst survives a retry, but not a concurrent call.
func checksFirst(o *order) error {
	if old, err := o.query("GET"); err != nil || old > 0 {
		return err
	}
	return blind(o)
}

func anything(context.Context, string, []error) error { return nil }

// Each way has to do what its name says, or a pass would claim more than was tested.
//
//dist:nodes=2 reuse
func TestWays(t *testing.T) {
	c := dist.Require(t)
	for way, want := range map[tap.Way]string{
		tap.LostReply:   "SET, node-1: reset, SET, node-2: <nil>",
		tap.EOF:         "SET, node-1: EOF, SET, node-2: <nil>",
		tap.LostRequest: "node-1: reset, SET, node-2: <nil>",
		tap.Kill:        "SET, kill node-1, restart node-1, node-1: killed, SET, node-2: <nil>",
		tap.Held:        "SET, node-2: <nil>, SET, node-1: <nil>",
		tap.Late:        "node-1: reset, SET, node-2: <nil>, SET",
		tap.Outage:      "node-1: reset, SET, node-2: <nil>",
		tap.ReplyOutage: "SET, node-1: reset, SET, node-2: <nil>",
	} {
		simulate(t, c, string(way), idempotent, func(t *testing.T, s *service) {
			s.Ways = []tap.Way{way}
			s.sweep().wantFailures()
			if way == tap.Held || way.IsOutage() { // these do not apply to the client's own request
				s.wantBroken("SET")
			} else {
				s.wantBroken("ORDER SET")
			}
			runs := s.brokenRuns()
			firsts := slices.DeleteFunc(slices.Clone(runs), (*story).isRepeat)
			if got := strings.Join(firsts[len(firsts)-1].events, ", "); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			if want := recorded + 2*len(runs); len(s.runs) != want {
				t.Errorf("%d runs, want %d: a run without a fault follows each broken one", len(s.runs), want)
			}
		})
	}
}

// Each bug shows in exactly the ways that can expose it.
//
//dist:nodes=2 reuse
func TestBugsAreFound(t *testing.T) {
	t.Setenv(envExchange, "all")
	c := dist.Require(t)
	for name, test := range map[string]struct {
		handle func(*order) error
		want   []string // for each symptom
	}{
		"idempotent":   {handle: idempotent},
		"blind":        {blind, []string{"fails: lost-reply, kill, held, eof, late, reply-outage\n"}},
		"checks first": {checksFirst, []string{"fails: held, late\n"}},
		"drops an error after a retry": {func(o *order) error {
			if idempotent(o) != nil {
				idempotent(o)
			}
			return nil
		}, []string{"fails: outage, refused\n"}},
	} {
		simulate(t, c, name, test.handle, func(t *testing.T, s *service) {
			s.Ways = tap.Ways
			s.sweep().wantFailures(test.want...)
		})
	}
}

//dist:nodes=2 reuse
func TestFailuresAreGroupedBySymptom(t *testing.T) {
	c := dist.Require(t)
	// The counter ends at 0 if GET fails, at 3 if COMMIT fails, and at 2 after any other retry.
	simulate(t, c, "zero differs from too many", func(o *order) error {
		if _, err := o.query("GET"); err != nil {
			return nil
		}
		if err := blind(o); err != nil {
			return err
		}
		_, err := o.query("COMMIT")
		if err != nil {
			o.query("ADD")
		}
		return err
	}, func(t *testing.T, s *service) {
		r := s.sweep()
		r.wantFailures(" is 2\n", " is 0\n")
		r.wantSummary("4 exchanges, 4 broken runs")
		for i, want := range []int{3, 1} {
			if got := strings.Count(r.failures[i], "fails: lost-reply"); got != want {
				t.Errorf("symptom %d lists %d exchanges, want %d:\n%s", i+1, got, want, r.failures[i])
			}
		}
		if r.findings[0].Signature == r.findings[1].Signature {
			t.Errorf("both symptoms have the signature %q", r.findings[0].Signature)
		}
	})
}

//dist:nodes=2 reuse
func TestSlowSweepStopsAfterFailure(t *testing.T) {
	c := dist.Require(t)
	slow := func(handle func(*order) error) func(*order) error {
		return func(o *order) error {
			time.Sleep(time.Second)
			return handle(o)
		}
	}
	simulate(t, c, "fails", slow(blind), func(t *testing.T, s *service) {
		r := s.sweep()
		r.wantFailures("exchange 1 ")
		r.wantSummary("1 not tried")
	})
	simulate(t, c, "passes", slow(idempotent), func(t *testing.T, s *service) {
		s.sweep().wantFailures()
		s.wantBroken("ORDER SET")
	})
	t.Setenv(envExchange, "all")
	simulate(t, c, "is asked to go on", slow(blind), func(t *testing.T, s *service) {
		s.sweep().wantFailures("exchange 1 ")
		s.wantBroken("ORDER ADD")
	})
}

//dist:nodes=2 reuse
func TestReplay(t *testing.T) {
	c := dist.Require(t)
	var target string // without the number of the sweep
	simulate(t, c, "original", checksFirst, func(t *testing.T, s *service) {
		s.Ways = []tap.Way{tap.Held}
		r := s.sweep()
		r.wantFailures("replay: " + envExchange + "=held:")
		target = regexp.MustCompile(envExchange + `=(\S+):1 `).FindStringSubmatch(r.failures[0])[1]
	})
	t.Setenv(envExchange, target+":1")
	simulate(t, c, "after an edit", func(o *order) error {
		if _, err := o.query("BEGIN"); err != nil {
			return err
		}
		return checksFirst(o)
	}, func(t *testing.T, s *service) {
		s.sweep().wantFailures("exchange 4 (ADD <id>) fails if " + tap.Held.Explain())
		s.wantBroken("ADD")
	})
	simulate(t, c, "without the exchange", idempotent, func(t *testing.T, s *service) {
		s.sweep().wantError(finding.Unusable, "no longer has the exchange")
	})
	t.Setenv(envExchange, target+":2")
	simulate(t, c, "of the second sweep", checksFirst, func(t *testing.T, s *service) {
		s.sweep().wantFailures()
		s.sweep().wantFailures(envExchange + "=" + target + ":2 ")
		s.wantBroken("ORDER GET ADD ADD")
	})
	for _, value := range []string{"held", target, "cut" + strings.TrimPrefix(target, "held") + ":1", "held:3:1"} {
		t.Setenv(envExchange, value)
		simulate(t, c, "malformed", idempotent, func(t *testing.T, s *service) {
			s.sweep().wantError(finding.Unusable, "names no exchange")
		})
	}
}

//dist:nodes=2 reuse
func TestMissedExchanges(t *testing.T) {
	c := dist.Require(t)
	// getsIf returns a handler that also sends GET in some runs.
	getsIf := func(such func(run int) bool) func(*order) error {
		return func(o *order) error {
			if such(o.run) {
				return sends("GET", "SET")(o)
			}
			return idempotent(o)
		}
	}
	simulate(t, c, "a regular one vanishes", getsIf(func(run int) bool { return run <= recorded }), func(t *testing.T, s *service) {
		r := s.sweep()
		r.wantError(finding.Unknown, "not checked: exchange 2 (GET <id>)")
		r.wantSummary("not hit: lost-reply")
		s.wantBroken("ORDER SET")
	})
	simulate(t, c, "a regular one returns", getsIf(func(run int) bool { return run <= recorded || run > recorded+10 }), func(t *testing.T, s *service) {
		s.sweep().wantFailures()
		s.wantBroken("ORDER GET SET")
	})
	simulate(t, c, "an irregular one vanishes", getsIf(func(run int) bool { return run <= recorded && run%2 == 0 }), func(t *testing.T, s *service) {
		r := s.sweep()
		r.wantFailures()
		r.wantSummary("not hit: lost-reply; in some runs")
	})
	simulate(t, c, "an irregular one comes last", getsIf(func(run int) bool { return run%2 == 0 }), func(t *testing.T, s *service) {
		s.sweep().wantFailures()
		s.wantBroken("ORDER SET GET")
	})
}

//dist:nodes=2 reuse
func TestNoVerdict(t *testing.T) {
	c := dist.Require(t)
	errOops := errors.New("oops")
	failsFrom := func(run int) func(*order) error {
		return func(o *order) error {
			if o.run >= run {
				return errOops
			}
			return idempotent(o)
		}
	}
	for name, test := range map[string]struct {
		handle func(*order) error
		change func(*service)
		kind   finding.Kind
		text   string
	}{
		"the request fails":   {failsFrom(5), func(*service) {}, finding.Unusable, "without any fault, in run 5"},
		"the check fails":     {sends("GET"), func(*service) {}, finding.Unusable, "without any fault, in run 1"},
		"no database is used": {sends(), func(s *service) { s.Check = anything }, finding.Unusable, "dials nothing"},
		"no way applies":      {idempotent, func(s *service) { s.Ways = nil }, finding.Unknown, "no exchange was broken"},
		"the check panics": {idempotent, func(s *service) {
			s.Check = func(_ context.Context, _ string, calls []error) error {
				if len(calls) > 1 {
					panic(errOops)
				}
				return nil
			}
		}, finding.Unusable, "check panicked"},
		"a retry bypasses the links": {idempotent, func(s *service) {
			s.untapped = func() ([]netip.AddrPort, error) {
				if len(s.brokenRuns()) > 0 {
					return nil, errOops
				}
				return nil, nil
			}
		}, finding.Unusable, "oops"},
	} {
		simulate(t, c, name, test.handle, func(t *testing.T, s *service) {
			test.change(s)
			s.sweep().wantError(test.kind, test.text)
		})
	}
}

// locks returns a handler whose lock stays taken for a lease after an error.
func locks(lease time.Duration) func(*order) error {
	var expiries sync.Map // by id
	return func(o *order) error {
		if expiry, ok := expiries.Load(o.id); ok && time.Now().Before(expiry.(time.Time)) {
			return errors.New("locked")
		}
		err := idempotent(o)
		if err != nil {
			expiries.Store(o.id, time.Now().Add(lease))
		}
		return err
	}
}

//dist:nodes=2 reuse
func TestRetries(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		lock, lease time.Duration
		want        []string
	}{
		"a short lock":            {lock: 2 * time.Second},
		"a long lock":             {lock: 20 * time.Second, want: []string{"the request still fails 3"}},
		"a lock within its lease": {lock: 20 * time.Second, lease: 20 * time.Second},
		"a lock beyond its lease": {lock: 20 * time.Second, lease: 10 * time.Second, want: []string{"the request still fails 13"}},
	} {
		simulate(t, c, name, locks(test.lock), func(t *testing.T, s *service) {
			s.Lease = test.lease
			s.sweep().wantFailures(test.want...)
		})
	}
	simulate(t, c, "allowed errors are left to the check", locks(time.Hour), func(t *testing.T, s *service) {
		var outcomes []string
		s.AllowErrors = true
		s.Check = func(_ context.Context, _ string, calls []error) error {
			if len(calls) > 1 {
				outcomes = append(outcomes, fmt.Sprint(calls))
			}
			return nil
		}
		s.sweep().wantFailures()
		if want := []string{"[reset <nil>]", "[reset <nil>]", "[reset locked]", "[reset locked]"}; !slices.Equal(outcomes, want) {
			t.Errorf("the check got %q, want %q", outcomes, want)
		}
	})
}

//dist:nodes=2 reuse
func TestFailuresThatRetriesWouldHide(t *testing.T) {
	c := dist.Require(t)
	var poisoned atomic.Bool
	simulate(t, c, "lasting damage", func(o *order) error {
		if o.node == 0 && poisoned.Load() {
			return errors.New("no connection left")
		}
		err := idempotent(o)
		if err != nil {
			poisoned.Store(true)
		}
		return err
	}, func(t *testing.T, s *service) {
		s.Ways = []tap.Way{tap.LostReply, tap.EOF}
		r := s.sweep()
		r.wantFailures("the next request, with a new id and no fault, fails")
		r.wantSummary("2 not tried")
	})
	simulate(t, c, "a panic on a node", idempotent, func(t *testing.T, s *service) {
		s.Requests[0] = s.group.Bind(func(ctx context.Context, n *dist.Node, id string) error {
			err := s.request(ctx, n, id)
			if err != nil {
				unattended.Of(ctx)(errors.New("panic: oops"))
			}
			return err
		})
		s.sweep().wantFailures("panic: oops")
	})
	simulate(t, c, "a failed restart", idempotent, func(t *testing.T, s *service) {
		s.Ways, s.restartErr = []tap.Way{tap.Kill}, errors.New("corrupt log")
		s.sweep().wantFailures("node-1 does not start again: corrupt log")
	})
	simulate(t, c, "an error of Started", idempotent, func(t *testing.T, s *service) {
		s.Ways = []tap.Way{tap.Kill}
		s.Started = s.group.BindStarted(func(_ context.Context, n *dist.Node) error { return errors.New("no listener on " + n.Name()) })
		s.sweep().wantFailures("does not start again: no listener on node-1")
	})
}

// After a restart, the check's own client may need a moment. A wrong result gets no second chance.
//
//dist:nodes=2 reuse
func TestCheckIsRepeatedOnlyIfUnanswered(t *testing.T) {
	c := dist.Require(t)
	for text, want := range map[string][]string{"dial tcp: connection refused": nil, "the counter is wrong": {"the counter is wrong"}} {
		simulate(t, c, text, idempotent, func(t *testing.T, s *service) {
			var checked sync.Map // ids
			s.Ways = []tap.Way{tap.Kill}
			s.Check = func(_ context.Context, id string, calls []error) error {
				if _, again := checked.LoadOrStore(id, true); len(calls) > 1 && !again {
					return errors.New(text)
				}
				return nil
			}
			s.sweep().wantFailures(want...)
		})
	}
}

//dist:nodes=2 reuse
func TestWorkAfterTheResponse(t *testing.T) {
	c := dist.Require(t)
	for command, want := range map[string][]string{"SET": nil, "ADD": {"after request returned"}} {
		var accepted sync.Map // ids
		simulate(t, c, command, func(o *order) error {
			if _, again := accepted.LoadOrStore(o.id, true); !again {
				time.AfterFunc(5*time.Millisecond, func() {
					if _, err := o.query(command); err != nil {
						time.Sleep(100 * time.Millisecond)
						o.query(command)
					}
				})
			}
			return nil
		}, func(t *testing.T, s *service) {
			s.Check = func(ctx context.Context, id string, calls []error) error {
				time.Sleep(10 * time.Millisecond)
				return s.check(ctx, id, calls)
			}
			s.sweep().wantFailures(want...)
			s.wantBroken("ORDER " + command)
		})
	}
}
