package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/testenv"
)

// claim takes a seat with one statement. The server looks after the first of some times, and writes after the second.
func (o *order) claim(looks, writes time.Duration) {
	o.ask("CLAIM", func() {
		var taken bool
		time.Sleep(looks)
		o.do(func() { taken = o.counters[o.id] > 0 })
		time.Sleep(writes - looks)
		if !taken {
			o.do(func() { o.counters[o.id]++ })
		}
	})
}

func (s *service) interleaveClaims() *result { return s.interleaveWith(s.check) }

//dist:nodes=2 reuse
func TestRacesInsideTheServer(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		handle func(*order) error
		want   string
	}{
		"one statement": {func(o *order) error {
			o.claim(0, transit)
			return nil
		}, " of 50 tries if two writes reach the server together:\n  the counter of"},
		"one statement, once the machine lets them overlap": {func(o *order) error {
			if o.run < serialRuns+100 {
				o.ask("CLAIM", func() { o.do(func() { o.counters[o.id] = 1 }) })
			} else {
				o.claim(0, transit)
			}
			return nil
		}, " tries if two writes reach the server together"},
		"after a lookup": {func(o *order) error {
			o.get()
			o.claim(0, transit/2)
			o.get()
			return nil
		}, "   2                    GET <id>\n>  3  CLAIM <id>        CLAIM <id>\n   4 "},
		"late in a long statement": {func(o *order) error {
			if o.node == 0 {
				o.claim(8*time.Millisecond, 16*time.Millisecond)
			} else {
				o.claim(0, transit)
			}
			return nil
		}, " of 50 tries"},
	} {
		t.Run(name, func(t *testing.T) {
			var replay string
			simulate(t, c, "sweep", test.handle, func(t *testing.T, s *service) {
				s.Except = []string{"GET"}
				r := s.interleaveClaims()
				r.wantFailures(test.want)
				replay = regexp.MustCompile(envExchange + `=(\S+)`).FindStringSubmatch(r.failures[0])[1]
			})
			t.Setenv(envExchange, replay)
			simulate(t, c, "replay", test.handle, func(t *testing.T, s *service) {
				r := s.interleaveClaims()
				r.wantFailures("if two writes reach the server together")
				r.wantSummary("explore: 1 order in ")
			})
		})
	}
}

//dist:nodes=2 reuse
func TestCorrectWritesPassTogether(t *testing.T) {
	c := dist.Require(t)
	for name, atomic := range map[string]bool{"one statement is a valid test": false, "also where it cannot race": true} {
		simulate(t, c, name, idempotent, func(t *testing.T, s *service) {
			s.atomic = atomic
			r := s.interleaveClaims()
			r.wantFailures()
			r.wantNoGap()
			r.wantSummary("in 1 order, two writes were released together")
		})
	}
	simulate(t, c, "none is behind a lock", func(o *order) error {
		o.lock(0, time.Hour)
		defer o.unlock(0)
		o.claim(0, transit)
		return nil
	}, func(t *testing.T, s *service) {
		s.Except = []string{"LOCK"}
		r := s.interleaveClaims()
		r.wantFailures()
		if strings.Contains(r.summary, "released together") {
			t.Errorf("two writes under one lock are a pair:\n%s", r.summary)
		}
	})
	simulate(t, c, "after a query that looks blocked", func(o *order) error {
		o.ask("GET", func() {
			if o.run > serialRuns {
				time.Sleep(100 * time.Millisecond)
			}
		})
		return idempotent(o)
	}, func(t *testing.T, s *service) {
		r := s.interleaveClaims()
		r.wantFailures()
		r.wantNoGap()
	})
	simulate(t, c, "deadlocks are not waited for fifty times", locksInOwnOrder, func(t *testing.T, s *service) {
		began := time.Now()
		r := s.interleaveWith(anything)
		r.wantPass()
		r.wantSummary("block each other, as in a deadlock")
		if took := time.Since(began); took > time.Minute {
			t.Errorf("the sweep took %v", took)
		}
	})
	simulate(t, c, "too many", sends(strings.Fields("AAA BBB CCC DDD EEE FFF GGG")...), func(t *testing.T, s *service) {
		testenv.NeedExtended(t)
		s.interleaveWith(anything).wantSummary("9 more pairs of writes are beyond the limit of 40")
	})
}

//dist:nodes=2 reuse
func TestPairOnABusyMachine(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		busyFor time.Duration
		atomic  bool
		accept  string
		gap     bool
		tries   int // at most
	}{
		"idle":                           {tries: 50},
		"busy for a while":               {busyFor: 4 * time.Second, tries: 60},
		"busy for good":                  {busyFor: time.Hour, gap: true, tries: 50},
		"the user accepts that":          {busyFor: 4 * time.Second, accept: "order:overlap", tries: 50},
		"the server runs one write only": {busyFor: time.Hour, atomic: true, tries: 250},
	} {
		t.Setenv("DIST_ACCEPT_GAPS", test.accept)
		handle := sends("GET", "SET")
		if test.atomic {
			handle = idempotent
		}
		simulate(t, c, name, handle, func(t *testing.T, s *service) {
			began := time.Now()
			exchange.SetIdleCPUs(t, func() float64 {
				if time.Since(began) < test.busyFor {
					return 0.3
				}
				return 1.7
			})
			s.atomic = test.atomic
			r := s.interleaveClaims()
			if r.wantSummary(fmt.Sprintf("up to %d times each", test.tries)); test.gap {
				r.wantSkip("order:overlap")
			} else {
				r.wantPass()
			}
		})
	}
}

// A slow write looks like one that waits, so the other request goes on, and the two overlap. That order would not replay.
//
//dist:nodes=2 reuse
func TestSlowWriteIsNoWait(t *testing.T) {
	simulate(t, dist.Require(t), "its pair is reported", func(o *order) error {
		o.get()
		if o.run > serialRuns {
			o.claim(0, 50*time.Millisecond)
		} else {
			o.claim(0, transit)
		}
		return nil
	}, func(t *testing.T, s *service) {
		s.interleaveClaims().wantFailures("if two writes reach the server together")
	})
}

// The pool has two connections, and each request needs both.
//
//dist:nodes=1 reuse
func TestFirstExchangeIsHeld(t *testing.T) {
	var pool chan bool
	simulateOrders(t, dist.Require(t), "a pool deadlocks", func(o *order) error {
		for _, command := range []string{"BEGIN", "ADD"} {
			select {
			case pool <- true:
				defer func() { <-pool }()
			case <-time.After(time.Second):
				return errors.New("no connection")
			}
			o.ask(command, func() {})
		}
		return nil
	}, func(t *testing.T, s *service) {
		pool = make(chan bool, 2)
		s.interleaveWith(func(_ context.Context, _ string, calls []error) error { return errors.Join(calls...) }).wantFailures("no connection")
	})
}

// firstTry is the run in which two requests of one statement are first released together. Each has been held once by then.
const firstTry = serialRuns + 3

//dist:nodes=2 reuse
func TestHiccupsDoNotEndAPair(t *testing.T) {
	c := dist.Require(t)
	for name, slow := range map[string][]int{"one at once": {firstTry}, "two among many": {firstTry + 10, firstTry + 20}} {
		simulate(t, c, name, func(o *order) error {
			o.ask("SET", func() {
				if slices.Contains(slow, o.run) {
					time.Sleep(time.Second)
				}
			})
			return nil
		}, func(t *testing.T, s *service) {
			r := s.interleaveWith(anything)
			r.wantFailures()
			r.wantNoGap()
		})
	}
}

// A sweep may have been lucky to find a rare race.
//
//dist:nodes=2 reuse
func TestReplayOfAPairTriesLonger(t *testing.T) {
	c := dist.Require(t)
	racesIn := func(from, to int) func(*order) error {
		return func(o *order) error {
			if from <= o.run && o.run <= to {
				o.claim(0, transit)
			} else {
				o.ask("CLAIM", func() { o.do(func() { o.counters[o.id] = 1 }) })
			}
			return nil
		}
	}
	var replay string
	simulate(t, c, "sweep", racesIn(firstTry, firstTry), func(t *testing.T, s *service) {
		r := s.interleaveClaims()
		r.wantFailures("in 1 of 50 tries")
		replay = regexp.MustCompile(envExchange + `=(\S+)`).FindStringSubmatch(r.failures[0])[1]
	})
	t.Setenv(envExchange, replay)
	simulate(t, c, "replay", racesIn(firstTry+100, firstTry+101), func(t *testing.T, s *service) {
		s.interleaveClaims().wantFailures("if two writes reach the server together")
	})
}

// A failure is not forgotten because the order passes when it is tried again.
//
//dist:nodes=2 reuse
func TestDoubtfulFailureIsReported(t *testing.T) {
	simulateOrders(t, dist.Require(t), "if nothing else fails", func(o *order) error {
		var delay time.Duration
		if o.run == serialRuns+1 && o.node == 1 {
			delay = 100 * time.Millisecond
		}
		o.ask("GET", func() { time.Sleep(delay) })
		if delay > 0 {
			return nil
		}
		return blind(o)
	}, func(t *testing.T, s *service) { s.interleave().wantFailures("was probably just slow") })
}

// The two claims are for the same seat only if second has read before first has written.
//
//dist:nodes=2 reuse
func TestPairIsTriedWithEachLeader(t *testing.T) {
	moved := make(map[string]bool) // by id
	simulate(t, dist.Require(t), "a race that needs second to begin", func(o *order) error {
		var elsewhere bool
		if o.node == 0 {
			o.ask("MOVE", func() { o.do(func() { moved[o.id] = true }) })
		} else {
			o.ask("FIND", func() { o.do(func() { elsewhere = moved[o.id] }) })
		}
		if elsewhere {
			o.ask("CLAIM", func() {})
		} else {
			o.claim(0, transit)
		}
		return nil
	}, func(t *testing.T, s *service) {
		s.Except = []string{"MOVE", "FIND"}
		s.interleaveClaims().wantFailures("if two writes reach the server together")
	})
}
