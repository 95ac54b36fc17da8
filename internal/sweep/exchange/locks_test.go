package exchange_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

// This file tests that a sweep misses nothing by what it remembers of locks.

var programs = flag.Int("programs", 0, "how many random pairs of requests TestLocksHideNoOrder adds to its own")

// A program is a request. In it, A and B take a lock, a and b release it, and w writes.
type program string

// randomProgram returns one that never takes A while it has B, so that two of them cannot deadlock.
func randomProgram(random *rand.Rand) program {
	var p []byte
	var hasA, hasB bool
	for range 4 + random.IntN(4) {
		switch n := random.IntN(7); {
		case n < 2 && hasA:
			p, hasA = append(p, 'a'), false
		case n < 2 && !hasB:
			p, hasA = append(p, 'A'), true
		case n == 2 && hasB:
			p, hasB = append(p, 'b'), false
		case n == 2:
			p, hasB = append(p, 'B'), true
		default:
			p = append(p, 'w')
		}
	}
	if hasA {
		p = append(p, 'a')
	}
	if hasB {
		p = append(p, 'b')
	}
	return program(p)
}

// A model is a state of two programs, which take turns as a sweep makes them.
type model struct {
	rest     [2]program
	held     [2]bool // by lock
	blocked  [2]bool // by request: the server has its next step, and waits for the lock
	blocking bool    // otherwise the programs poll their locks
	writes   string  // the requests that have written, in order
}

// explore adds the order of the writes of each way to go on, with up to so many preemptions.
func (m model) explore(running, preemptions int, orders map[string]bool) {
	other := 1 - running
	if m.rest[running] == "" {
		if m.rest[other] == "" {
			orders[m.writes] = true
		} else {
			m.explore(other, preemptions, orders)
		}
		return
	}
	if preemptions > 0 {
		m.explore(other, preemptions-1, orders)
	}
	switch op := m.rest[running][0]; op {
	case 'A', 'B':
		if m.held[op-'A'] {
			m.blocked[running] = m.blocking
			m.explore(other, preemptions, orders)
			return
		}
		m.held[op-'A'] = true
	case 'a', 'b':
		if m.blocked[other] && m.rest[other][0]-'A' == op-'a' {
			m.blocked[other], m.rest[other] = false, m.rest[other][1:]
		} else {
			m.held[op-'a'] = false
		}
	default:
		m.writes += fmt.Sprint(running)
	}
	m.rest[running] = m.rest[running][1:]
	m.explore(running, preemptions, orders)
}

// The database has to see each order of the writes that the locks allow with two preemptions, as a model lists them.
//
//dist:nodes=2 reuse
func TestLocksHideNoOrder(t *testing.T) {
	c := dist.Require(t)
	all := [][2]program{
		{"wAwawAwa", "wAwa"}, // a write follows the unlock, and the lock is taken again
		{"wAwBawb", "wAwa"},  // hand over hand
	}
	count := *programs
	if testenv.Extended() {
		count = max(count, 3)
	}
	for seed := range uint64(count) {
		random := rand.New(rand.NewPCG(seed, 0))
		all = append(all, [2]program{randomProgram(random), randomProgram(random)})
	}
	for _, both := range all {
		for way, pause := range map[string]time.Duration{"blocking": 0, "polled": 7300 * time.Microsecond, "polled slowly": 90300 * time.Microsecond} {
			timeout := time.Nanosecond
			if pause == 0 {
				timeout = time.Hour
			}
			seen := make(map[string]string) // the nodes of the writes, by id
			simulateOrders(t, c, fmt.Sprint(both[0], " ", both[1], " ", way), func(o *order) error {
				for _, op := range both[o.node] {
					switch op {
					case 'A', 'B':
						for tries := 0; tries < 1000 && !o.lock(int(op-'A'), timeout); tries++ {
							time.Sleep(pause)
						}
					case 'a', 'b':
						o.unlock(int(op - 'a'))
					default:
						o.ask("PUT", func() { o.do(func() { seen[o.id] += fmt.Sprint(o.node) }) })
					}
				}
				return nil
			}, func(t *testing.T, s *service) {
				r := s.interleaveWith(anything)
				r.wantFailures()
				r.wantNoGap()
				missed := make(map[string]bool)
				for leader := range both {
					model{rest: both, blocking: pause == 0}.explore(leader, 2, missed)
				}
				delete(missed, "")
				for _, writes := range seen {
					delete(missed, writes)
				}
				if len(missed) > 0 {
					t.Errorf("the database has not seen %s:\n%s", slices.Sorted(maps.Keys(missed)), r.summary)
				}
			})
		}
	}
}

// The lock lasts for ever where it is confirmed, since its holder has not yet sent the command that limits it.
//
//dist:nodes=2 reuse
func TestLockThatExpiresLater(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		lasts time.Duration
		work  func(*order) error
		want  []string
	}{
		"a lost update":         {100 * time.Millisecond, increments, []string{"the counter is 1"}},
		"nothing depends on it": {100 * time.Millisecond, sends("ADD"), nil},
	} {
		expiries := make(map[string]time.Time) // of the locks, by id
		simulateOrders(t, c, name, func(o *order) error {
			expireIn := func(d time.Duration) { o.do(func() { expiries[o.id] = time.Now().Add(d) }) }
			for tries, ok := 0, false; tries < 1000 && !ok; tries++ {
				o.ask("SETNX", func() {
					if o.do(func() { ok = !expiries[o.id].After(time.Now()) }); ok {
						expireIn(time.Hour)
					}
				})
				time.Sleep(transit / 3)
			}
			o.ask("OWNER", func() {})
			o.ask("EXPIRE", func() { expireIn(test.lasts) })
			defer o.ask("DEL", func() { expireIn(0) })
			return test.work(o)
		}, func(t *testing.T, s *service) {
			r := s.interleave()
			r.wantFailures(test.want...)
			r.wantNoGap()
		})
	}
}

// A lock is confirmed where it is taken and where it ends, however many exchanges lie between.
//
//dist:nodes=2 reuse
func TestLongLockIsCheap(t *testing.T) {
	work := sends(strings.Fields("AAA BBB CCC DDD EEE FFF GGG HHH")...)
	simulateOrders(t, dist.Require(t), "ten exchanges", func(o *order) error {
		o.lock(0, time.Hour)
		defer o.unlock(0)
		return work(o)
	}, func(t *testing.T, s *service) {
		r := s.interleaveWith(anything)
		r.wantFailures()
		r.wantSummary("explore: 22 orders in ")
		const confirmations, healthChecks = 2 * 2, 2
		if got, want := len(s.runs), serialRuns+20+confirmations+healthChecks; got != want {
			t.Errorf("the sweep took %d runs, want %d", got, want)
		}
	})
}

// Each further try would take as long as the timeout.
//
//dist:nodes=2 reuse
func TestTimeoutIsNotTriedAgain(t *testing.T) {
	simulateOrders(t, dist.Require(t), "a deadlock that the server does not detect", func(o *order) error {
		o.lock(o.node, time.Minute)
		if o.lock(1-o.node, time.Minute) { // otherwise the sweep is over by then
			o.unlock(0)
			o.unlock(1)
		}
		return nil
	}, func(t *testing.T, s *service) {
		failed := 0
		r := s.interleaveWith(func(_ context.Context, _ string, calls []error) error {
			err := errors.Join(calls...)
			if err != nil {
				failed++
			}
			return err
		})
		r.wantSummary(fmt.Sprintf(" %d failed", failed))
		r.wantSummary("a call has timed out")
	})
}
