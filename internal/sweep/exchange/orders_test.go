package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/testenv"
)

// simulateOrders is like simulate, with a database in which no two commands race. together_test.go has the other kind.
func simulateOrders(t *testing.T, c *dist.Cluster, name string, handle func(*order) error, test func(*testing.T, *service)) {
	simulate(t, c, name, handle, func(t *testing.T, s *service) {
		s.atomic = true
		test(t, s)
	})
}

// interleave sweeps two calls of the service's request, which should leave the counter at 2.
func (s *service) interleave() *result {
	return s.interleaveWith(func(_ context.Context, id string, _ []error) (err error) {
		s.do(func() {
			if n := s.counters[id]; n != 2 {
				err = fmt.Errorf("the counter is %d", n)
			}
		})
		return err
	})
}

func (s *service) interleaveWith(check func(context.Context, string, []error) error) *result {
	r := &result{TB: s.t}
	s.Check = check
	s.Requests = []exchange.Request{s.Requests[0], s.Requests[0]}
	r.err = exchange.Interleave(s.t.Context(), r, s.Scenario)
	return r
}

// ask sends a command to the database, whose work for it is serve.
func (o *order) ask(command string, serve func()) {
	if err := o.exchange(o.ctx, fault.Target{From: o.node, To: database}, command, o.id, serve); err != nil {
		o.t.Errorf("%s was broken: %v", command, err)
	}
}

func (o *order) get() (n int) {
	o.ask("GET", func() { o.do(func() { n = o.counters[o.id] }) })
	return n
}

func (o *order) put(n int) { o.ask("PUT", func() { o.do(func() { o.counters[o.id] = n }) }) }

func increments(o *order) error {
	o.put(o.get() + 1)
	return nil
}

var rowLocks sync.Map // by id and row

// lockOf returns a lock of the database, which is taken by sending to it.
func (o *order) lockOf(row int) chan bool {
	lock, _ := rowLocks.LoadOrStore(fmt.Sprint(o.id, row), make(chan bool, 1))
	return lock.(chan bool)
}

// lock waits in the database for up to timeout, and reports whether it has got the lock.
func (o *order) lock(row int, timeout time.Duration) (ok bool) {
	o.ask("LOCK", func() {
		select {
		case o.lockOf(row) <- true:
			ok = true
		case <-time.After(timeout):
		}
	})
	return ok
}

func (o *order) unlock(row int) { o.ask("UNLOCK", func() { <-o.lockOf(row) }) }

func incrementsUnderLock(o *order) error {
	o.lock(0, time.Hour)
	defer o.unlock(0)
	return increments(o)
}

func locksInOwnOrder(o *order) error {
	o.lock(o.node, time.Hour)
	defer o.unlock(o.node)
	if !o.lock(1-o.node, time.Second) {
		return errors.New("deadlock")
	}
	defer o.unlock(1 - o.node)
	return blind(o)
}

// polls returns a handler that tries so often to take a lock, and then goes on with or without it.
func polls(tries int, pause time.Duration) func(*order) error {
	return func(o *order) error {
		for range tries {
			if o.lock(0, time.Nanosecond) {
				defer o.unlock(0)
				break
			}
			time.Sleep(pause)
		}
		return increments(o)
	}
}

func (r *result) wantNoGap() {
	r.Helper()
	if strings.Contains(r.summary, "not covered") {
		r.Fatalf("the sweep has a gap:\n%s", r.summary)
	}
}

// The database has to see exactly the orders with up to two preemptions, also if a query is slow enough to look blocked.
//
//dist:nodes=2 reuse
func TestAllOrdersReachTheServer(t *testing.T) {
	c := dist.Require(t)
	var want []string
	for bits := range 1 << 6 {
		text := fmt.Sprintf("%06b", bits)
		if switches := strings.Count(text, "01") + strings.Count(text, "10"); strings.Count(text, "1") == 3 && switches <= 3 {
			want = append(want, text)
		}
	}
	for _, ms := range []time.Duration{0, 25, 30, 50, 200, 210, 400, 1000} {
		seen := make(map[string]string) // the nodes of the queries, by id
		simulateOrders(t, c, fmt.Sprint(ms*time.Millisecond), func(o *order) error {
			for i, command := range []string{"GET", "GET", "PUT"} {
				o.ask(command, func() {
					var others int
					o.do(func() { others = len(seen[o.id]) - i })
					if i == 1 && others%3 != 0 { // the serial orders give no warning of this
						time.Sleep(ms * time.Millisecond)
					}
					o.do(func() { seen[o.id] += fmt.Sprint(o.node) })
				})
			}
			return nil
		}, func(t *testing.T, s *service) {
			r := s.interleaveWith(anything)
			r.wantFailures()
			r.wantNoGap()
			r.wantSummary(fmt.Sprintf("explore: %d orders in ", len(want)+2)) // those that hold a first exchange look serial
			r.wantSummary(" 0 prevented by a lock")
			got := slices.Compact(slices.Sorted(maps.Values(seen)))
			if ms > 0 { // a wrong guess leads to some other order
				got = slices.DeleteFunc(got, func(order string) bool { return !slices.Contains(want, order) })
			}
			if !slices.Equal(got, want) {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		})
	}
}

//dist:nodes=2 reuse
func TestLocksPreventOrders(t *testing.T) {
	c := dist.Require(t)
	for name, handle := range map[string]func(*order) error{
		"blocking":      incrementsUnderLock,
		"spinning":      polls(10_000, 0),
		"polled slowly": polls(10, 700*time.Millisecond),
	} {
		simulateOrders(t, c, name, handle, func(t *testing.T, s *service) {
			r := s.interleave()
			r.wantFailures()
			r.wantNoGap()
			r.wantSummary("explore: 10 orders in ") // the waiter is not resumed while the lock is held
			r.wantSummary(" 6 prevented by a lock")
		})
	}
	simulateOrders(t, c, "a deadlock that check accepts", locksInOwnOrder, func(t *testing.T, s *service) {
		r := s.interleaveWith(anything)
		r.wantFailures()
		r.wantNoGap()
	})
	simulateOrders(t, c, "a poll that gives up", polls(5, 20*time.Millisecond), func(t *testing.T, s *service) {
		s.Lease = 100 * time.Millisecond // which must not hide that
		s.interleave().wantFailures("may have run out")
	})
}

//dist:nodes=2 reuse
func TestRacesAreFound(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		handle func(*order) error
		want   string
	}{
		"lost update": {increments, `
  the counter is 1
      first, on node-1  second, on node-2
   1  GET <id>
   2                    GET <id>
   3                    PUT <id>
   4  PUT <id>
first:  ok
second: ok
replay: `},
		"a write after the unlock": {func(o *order) error {
			o.lock(0, time.Hour)
			n := o.get()
			o.unlock(0)
			o.put(n + 1)
			return nil
		}, "   8  PUT <id>"},
		"a write after the response": {func(o *order) error {
			n := o.get()
			time.AfterFunc(5*time.Millisecond, func() { o.put(n + 1) })
			return nil
		}, "   4  PUT <id>"},
		"two preemptions, on a path that no serial order takes": {func(o *order) error {
			if !o.lock(0, time.Nanosecond) {
				return increments(o)
			}
			defer o.unlock(0)
			return blind(o)
		}, "   3                    GET <id>\n   4  ADD <id>\n   5  UNLOCK <id>\n   6                    PUT <id>"},
		"a deadlock": {locksInOwnOrder, "first:  ok\nsecond: deadlock"},
	} {
		t.Run(name, func(t *testing.T) {
			var replay string
			simulateOrders(t, c, "sweep", test.handle, func(t *testing.T, s *service) {
				r := s.interleave()
				r.wantFailures(test.want)
				replay = regexp.MustCompile(envExchange + `=(\S+)`).FindStringSubmatch(r.failures[0])[1]
			})
			t.Setenv(envExchange, replay)
			simulateOrders(t, c, "replay", test.handle, func(t *testing.T, s *service) {
				r := s.interleave()
				r.wantFailures(test.want)
				r.wantSummary("explore: 1 order in ")
			})
			simulateOrders(t, c, "other commands", sends("BEGIN", "ADD"), func(t *testing.T, s *service) {
				s.interleave().wantError(finding.Unusable, "no longer applies to the requests")
			})
			simulate(t, c, "another kind of sweep", idempotent, func(t *testing.T, s *service) {
				s.sweep().wantError(finding.Unusable, "another kind")
			})
		})
	}
}

// The writer has to come between two parallel reads, and after the one that is sent later.
//
//dist:nodes=2 reuse
func TestParallelQueriesOvertake(t *testing.T) {
	simulateOrders(t, dist.Require(t), "reads", func(o *order) error {
		if o.node == 1 {
			return blind(o)
		}
		late := make(chan int)
		time.AfterFunc(transit/2, func() {
			n, _ := o.query("SCAN")
			late <- n
		})
		if early := o.get(); early > <-late {
			return errors.New("overtaken")
		}
		return nil
	}, func(t *testing.T, s *service) {
		s.interleaveWith(func(_ context.Context, _ string, calls []error) error { return calls[0] }).wantFailures("overtaken")
	})
}

// poll has both nodes send some commands again and again, until the sweep is over.
func (s *service) poll(pause time.Duration, commands ...string) {
	s.runs = []*story{{}}
	for node := range s.incarnations {
		go func() {
			for row, err := 0, error(nil); err == nil; row++ {
				time.Sleep(pause)
				for _, command := range commands {
					err = s.exchange(s.t.Context(), fault.Target{From: node, To: database}, command, fmt.Sprint("row", row), func() {})
				}
			}
		}()
	}
}

//dist:nodes=2 reuse
func TestBackgroundTraffic(t *testing.T) {
	c := dist.Require(t)
	simulateOrders(t, c, "is not interleaved", incrementsUnderLock, func(t *testing.T, s *service) {
		s.poll(transit, "POLL")
		r := s.interleave()
		r.wantFailures()
		r.wantNoGap()
		r.wantSummary("explore: 10 orders in ")
		r.wantSummary(`background traffic without the id was not held, such as ["POLL row`)
	})
	// Only the first query has the id. The others name the row by its number, as the poller does.
	byNumber := func(o *order) error {
		o.ask("FIND", func() {})
		link, row := fault.Target{From: o.node, To: database}, fmt.Sprint(o.run)
		var n int
		return errors.Join(
			o.exchange(o.ctx, link, "GET", row, func() { o.do(func() { n = o.counters[o.id] }) }),
			o.exchange(o.ctx, link, "PUT", row, func() { o.do(func() { o.counters[o.id] = n + 1 }) }))
	}
	for _, ms := range []time.Duration{7, 20, 50, 200} {
		simulate(t, c, fmt.Sprint("hides no race at ", ms*time.Millisecond), byNumber, func(t *testing.T, s *service) {
			s.poll(ms*time.Millisecond, "GET", "PUT")
			s.interleave().wantFailures("the counter is 1")
		})
	}
}

//dist:nodes=2 reuse
func TestRaceAfterAnExemptExchange(t *testing.T) {
	logs := func(o *order) error { return errors.Join(increments(o), sends("LOG")(o)) }
	simulateOrders(t, dist.Require(t), "is found", logs, func(t *testing.T, s *service) {
		s.Except = []string{"GET"}
		s.interleave().wantFailures("the counter is 1")
	})
}

// serialRuns is the number of runs before the first preemption: two to warm up, ten recordings and the two serial orders.
const serialRuns = 14

//dist:nodes=2 reuse
func TestOrdersWithoutVerdict(t *testing.T) {
	c := dist.Require(t)
	errOops, twoSteps := errors.New("oops"), sends("GET", "ADD")
	// unless returns a handler that is correct, except where it is replaced.
	unless := func(such func(*order) bool, replacement func(*order) error) func(*order) error {
		return func(o *order) error {
			if such(o) {
				return replacement(o)
			}
			return twoSteps(o)
		}
	}
	isSecond := func(o *order) bool { return o.node == 1 }
	isLater := func(o *order) bool { return o.run > serialRuns }
	fails := func(o *order) error { return errors.Join(twoSteps(o), errOops) }
	for name, test := range map[string]struct {
		handle func(*order) error
		kind   finding.Kind
		text   string
	}{
		"no exchange":            {unless(isSecond, sends()), finding.Unknown, "node-2 sends nothing"},
		"the exchanges vanish":   {unless(isLater, sends("GET")), finding.Unknown, "no order could be forced"},
		"one never succeeds":     {unless(isSecond, fails), finding.Unusable, "second has to succeed"},
		"the service breaks":     {unless(isLater, fails), finding.Unusable, "may have leaked a lock"},
		"a request is very long": {sends(slices.Repeat([]string{"GET"}, 201)...), finding.Unusable, "more than 200 exchanges"},
	} {
		simulateOrders(t, c, name, test.handle, func(t *testing.T, s *service) { s.interleaveWith(anything).wantError(test.kind, test.text) })
	}
	simulateOrders(t, c, "a serial order fails", idempotent, func(t *testing.T, s *service) {
		s.interleave().wantError(finding.Unusable, "without any interleaving, when second runs after first: the counter is 1\nfirst:  ok\nsecond: ok")
	})
	simulateOrders(t, c, "the race is left out", increments, func(t *testing.T, s *service) {
		s.Except = []string{"GET", "PUT"}
		r := s.interleave()
		r.wantError(finding.Unknown, "nothing could be interleaved: explore.Except")
		r.wantSummary(`explore.Except has left out exchanges such as ["GET <id>" "PUT <id>"]`)
	})
	simulateOrders(t, c, "Before fails later", twoSteps, func(t *testing.T, s *service) {
		var runs atomic.Int32
		s.Before = func(context.Context, int, string) error {
			if runs.Add(1) > serialRuns {
				return errOops
			}
			return nil
		}
		s.interleave().wantError(finding.Unusable, "Before: oops")
	})
}

//dist:nodes=2 reuse
func TestNotesOnOrders(t *testing.T) {
	c := dist.Require(t)
	for note, handle := range map[string]func(*order) error{
		"beyond the limit": sends(append(slices.Repeat([]string{"GET"}, 32), "ADD")...),
		"no exchange of second has the id": func(o *order) error {
			elsewhere := *o
			if o.node == 1 {
				elsewhere.id = "other"
			}
			return increments(&elsewhere)
		},
		"while it is not serving a call": func(o *order) error {
			peer := *o
			peer.node = 1 - o.node
			return errors.Join(sends("GET", "SET")(o), increments(&peer))
		},
	} {
		simulateOrders(t, c, note, handle, func(t *testing.T, s *service) {
			if note == "beyond the limit" {
				testenv.NeedExtended(t)
			}
			r := s.interleaveWith(anything)
			r.wantPass()
			r.wantSummary(note)
		})
	}
}

//dist:nodes=1 reuse
func TestOrdersOnOneNode(t *testing.T) {
	c := dist.Require(t)
	simulateOrders(t, c, "a race", increments, func(t *testing.T, s *service) { s.interleave().wantFailures("the counter is 1") })
	simulateOrders(t, c, "a lock", incrementsUnderLock, func(t *testing.T, s *service) {
		r := s.interleave()
		r.wantPass()
		r.wantSummary("of the two requests, in one process")
	})
}
