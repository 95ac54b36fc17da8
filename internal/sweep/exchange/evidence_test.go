package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
)

// This file tests what a sweep makes of things that are neither an order nor a fault.

// An asserting is a test that a check can fail.
type asserting struct {
	*result
	failed atomic.Bool
}

func (a *asserting) Failed() bool { return a.failed.Load() }

//dist:nodes=2 reuse
func TestCheckFailsThroughT(t *testing.T) {
	c := dist.Require(t)
	for _, fatal := range []bool{false, true} {
		// assertCounter returns a test, and has the check fail that unless the counter is n.
		assertCounter := func(s *service, n int) *asserting {
			a := &asserting{result: &result{TB: s.t}}
			s.Check = func(_ context.Context, id string, _ []error) error {
				var ok bool
				if s.do(func() { ok = s.counters[id] == n }); !ok {
					if a.failed.Store(true); fatal {
						runtime.Goexit()
					}
				}
				return nil
			}
			return a
		}
		simulateOrders(t, c, fmt.Sprint("an order, fatal ", fatal), increments, func(t *testing.T, s *service) {
			a := assertCounter(s, 2)
			s.Requests = append(s.Requests, s.Requests[0])
			a.err = exchange.Interleave(t.Context(), a, s.Scenario)
			a.wantFailures("an assertion has failed the test: see its message above\n      first, on node-1  second, on node-2\n   1  GET <id>")
			a.wantSummary(" 1 failed; the test has already failed, so dist could not detect another failed assertion")
		})
		simulate(t, c, fmt.Sprint("an exchange, fatal ", fatal), blind, func(t *testing.T, s *service) {
			a := assertCounter(s, 1)
			a.err = exchange.Run(t.Context(), a, s.Scenario)
			a.wantFailures("an assertion has failed the test")
		})
		simulate(t, c, fmt.Sprint("after a failure, fatal ", fatal), blind, func(t *testing.T, s *service) {
			a := assertCounter(s, 1)
			a.failed.Store(true)
			a.err = exchange.Run(t.Context(), a, s.Scenario)
			if a.wantSummary("the test had failed before this sweep"); fatal {
				a.wantFailures("an assertion has failed the test")
			}
		})
	}
}

//dist:nodes=2 reuse
func TestErrorsOfNoSerialOrderAreListed(t *testing.T) {
	simulateOrders(t, dist.Require(t), "a deadlock, but no refusal", func(o *order) error {
		if o.get() > 0 {
			return fmt.Errorf("%s is sold out", o.id)
		}
		return locksInOwnOrder(o)
	}, func(t *testing.T, s *service) {
		r := s.interleaveWith(anything)
		r.wantFailures()
		if r.wantSummary(" with an error that no serial order produces: deadlock"); strings.Contains(r.summary, "sold out") {
			t.Errorf("the error of a serial order is listed:\n%s", r.summary)
		}
	})
}

// about returns a handler whose exchanges name a key instead of the id.
func about(key func(*order) string, handle func(*order) error) func(*order) error {
	return func(o *order) error {
		keyed := *o
		keyed.id = key(o)
		return handle(&keyed)
	}
}

func fixed(*order) string { return "row" }

//dist:nodes=2 reuse
func TestRequestsThatCompeteNeedNoID(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		handle func(*order) error
		doubt  bool
	}{
		"each has its key": {about(func(o *order) string { return fmt.Sprint(o.run, "/", o.node) }, sends("GET", "ADD")), true},
		"a serial key":     {about(func(o *order) string { return fmt.Sprint(o.run) }, sends("GET", "ADD")), false},
		"a token":          {about(func(o *order) string { return fmt.Sprintf("%08d/%d", o.run, o.node) }, sends("GET", "ADD")), false},
		"a lock":           {about(fixed, incrementsUnderLock), false},
		"a refusal": {func(o *order) error {
			var calls int
			o.do(func() { o.counters[o.id]++; calls = o.counters[o.id] })
			if err := about(fixed, sends("GET", "ADD"))(o); err != nil || calls == 1 {
				return err
			}
			return errors.New("sold out")
		}, false},
	} {
		simulateOrders(t, c, name, test.handle, func(t *testing.T, s *service) {
			r := s.interleaveWith(anything)
			if r.wantPass(); strings.Contains(r.summary, "may not compete") != test.doubt {
				t.Errorf("want a note: %v\n%s", test.doubt, r.summary)
			}
		})
	}
}

//dist:nodes=2 reuse
func TestNodesOfOtherGroups(t *testing.T) {
	c := dist.Require(t)
	onWorker := func(o *order) error {
		job := *o
		job.node = worker
		return increments(&job)
	}
	simulateOrders(t, c, "a worker is put in order", func(o *order) error {
		if o.node == 1 {
			return blind(o)
		}
		o.ask("ENQUEUE", func() {})
		return onWorker(o)
	}, func(t *testing.T, s *service) {
		r := s.interleave()
		r.wantFailures("PUT <id> (by worker-1)")
		r.wantSummary(`worker-1 sends "GET <id>" for the id while it is not serving a call`)
	})
	simulateOrders(t, c, "a service that is called is no worker", func(o *order) error {
		o.get()
		return o.exchange(o.ctx, fault.Target{From: o.node, To: worker}, "CALL", o.id, func() { onWorker(o) })
	}, func(t *testing.T, s *service) {
		r := s.interleave()
		r.wantFailures()
		r.wantNoGap()
	})
}

//dist:nodes=2 reuse
func TestLongRequestIsRefusedBeforeTheRecordings(t *testing.T) {
	c := dist.Require(t)
	for name, run := range map[string]func(*service) *result{
		"Exchanges":     (*service).sweep,
		"Interleavings": func(s *service) *result { return s.interleaveWith(anything) },
	} {
		simulate(t, c, name, sends(slices.Repeat([]string{"SET"}, 201)...), func(t *testing.T, s *service) {
			if run(s).wantError(finding.Unusable, "more than 200 exchanges"); len(s.runs) > 3 {
				t.Errorf("it took %d runs", len(s.runs))
			}
		})
	}
}

// A busy machine may delay the work of one run into the next.
//
//dist:nodes=2 reuse
func TestWorkThatIsLateOnceIsNoGap(t *testing.T) {
	simulateOrders(t, dist.Require(t), "in a recording", func(o *order) error {
		if o.run == 5 && o.node == 0 {
			time.AfterFunc(150*time.Millisecond, func() { o.query("FILL") })
		}
		return sends("GET", "ADD")(o)
	}, func(t *testing.T, s *service) { s.interleaveWith(anything).wantNoGap() })
}

//dist:nodes=2 reuse
func TestLongWarmUpIsNotRefused(t *testing.T) {
	c := dist.Require(t)
	for name, warmUp := range map[string]func(*order){
		"one-time work": func(o *order) {
			if o.run == 1 {
				sends(slices.Repeat([]string{"LOAD"}, 201)...)(o)
			}
		},
		"polls of a cold server": func(o *order) { sends(slices.Repeat([]string{"POLL"}, 210-o.run)...)(o) },
		"work without the id": func(o *order) {
			other := *o
			other.id = "cache"
			sends(slices.Repeat([]string{"LOAD"}, 201)...)(&other)
		},
	} {
		simulateOrders(t, c, name, func(o *order) error {
			if o.run <= 2 {
				warmUp(o)
			}
			return sends("GET", "ADD")(o)
		}, func(t *testing.T, s *service) { s.interleave().wantFailures() })
	}
}

//dist:nodes=1 reuse
func TestLimitOfLengthIsForEachRequest(t *testing.T) {
	handle := sends(append(slices.Repeat([]string{"GET"}, 101), "ADD")...)
	simulateOrders(t, dist.Require(t), "also on one node", handle, func(t *testing.T, s *service) {
		s.Except = []string{"GET"}
		s.interleave().wantFailures()
	})
}
