package clients_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/unattended"
)

var (
	errRefused = fmt.Errorf("not the leader: %w", clients.ErrNotDone)
	errUnknown = errors.New("internal error")
)

func failed(op oplog.Op) bool { return op.Outcome != oplog.OK }

// A write that is wrongly recorded as failed accuses a correct system, and one that is wrongly indeterminate
// hides a bug. After an unknown outcome, the client continues under a new number with a new adapter.
//
//dist:nodes=3 reuse
func TestOutcomes(t *testing.T) {
	c := dist.Require(t)
	returns := func(err error) func(context.Context, *system) error {
		return func(context.Context, *system) error { return err }
	}
	for name, test := range map[string]struct {
		write    func(context.Context, *system) error
		outcome  oplog.Outcome
		doubtful bool
		took     time.Duration
	}{
		"refusal":             {returns(errRefused), oplog.Failed, false, latency},
		"other error":         {returns(errUnknown), oplog.Indeterminate, false, latency},
		"timeout as not done": {returns(errors.Join(clients.ErrNotDone, context.DeadlineExceeded)), oplog.Failed, true, latency},
		"deadline":            {func(ctx context.Context, _ *system) error { return await(ctx) }, oplog.Indeterminate, false, timeout},
		"refusal after the deadline": {func(ctx context.Context, _ *system) error {
			await(ctx)
			return errRefused
		}, oplog.Failed, true, timeout},
		"ignored deadline": {func(_ context.Context, s *system) error { return s.hang() }, oplog.Indeterminate, false, timeout + 500*time.Millisecond},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			var used atomic.Pointer[conn]
			var reused atomic.Bool
			s.answer = func(ctx context.Context, r request) error {
				if r.write && used.CompareAndSwap(nil, r.conn) {
					return test.write(ctx, s)
				}
				if used.Load() == r.conn {
					reused.Store(true)
				}
				return nil
			}
			s.run()
			s.tb.want(passes, "")
			ops := s.opsThat(failed)
			if len(ops) != 1 {
				t.Fatalf("%d operations have failed, want 1", len(ops))
			}
			op := ops[0]
			if op.Outcome != test.outcome || op.Doubtful != test.doubtful || op.Return-op.Call != test.took || op.Error == "" {
				t.Errorf("got %+v, want %v after %v, doubtful: %t", op, test.outcome, test.took, test.doubtful)
			}
			later := s.opsThat(func(o oplog.Op) bool { return o.Client == op.Client && o.Call >= op.Return })
			if definite := test.outcome == oplog.Failed && !test.doubtful; (len(later) > 0) != definite || reused.Load() != definite {
				t.Errorf("the client has %d later operations, and has reused its adapter: %t", len(later), reused.Load())
			}
		})
	}
}

//dist:nodes=3 reuse
func TestClientsRecover(t *testing.T) {
	c := dist.Require(t)
	simulate(t, c, "from a closed connection", func(t *testing.T, s *system) {
		s.options.Clients = 1
		s.answer = func(_ context.Context, r request) error {
			if r.first {
				return errRefused
			}
			return nil
		}
		s.run()
		s.tb.want(passes, "")
		if got := len(s.opsThat(failed)); got != 5 {
			t.Errorf("%d refusals before a new dial, want 5", got)
		}
	})
	simulate(t, c, "from a dial that fails or hangs", func(t *testing.T, s *system) {
		s.options.Clients = 1
		var dials atomic.Int32
		s.workload.Dial = func(n *dist.Node) (any, error) {
			switch dials.Add(1) {
			case 1:
				return nil, errUnknown
			case 2:
				s.hang()
			}
			return s.dial(n), nil
		}
		d := s.start()
		if err := d.Await(t.Context(), 1); err != nil {
			t.Error(err)
		}
		d.Check()
		s.tb.want(passes, "")
		if first := s.log.Ops[0]; first.Outcome != oplog.OK || first.Call.Truncate(time.Second) != 10*timeout {
			t.Errorf("the first operation is %+v, want a success after ten timeouts", first)
		}
	})
}

// Each write that is cut short may excuse an anomaly.
//
//dist:nodes=3 reuse
func TestCheckInterruptsNoOperation(t *testing.T) {
	simulate(t, dist.Require(t), "slow writes", func(t *testing.T, s *system) {
		s.answer = func(ctx context.Context, _ request) error {
			time.Sleep(700 * time.Millisecond)
			return ctx.Err()
		}
		s.run()
		s.tb.want(passes, "")
		if ops := s.opsThat(failed); len(ops) > 0 {
			t.Errorf("%d operations have failed, such as %+v", len(ops), ops[0])
		}
	})
}

// A panic in a kind of call that has worked is a finding. Otherwise the test is mistaken.
//
//dist:nodes=3 reuse
func TestBrokenAdapter(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		write func(ctx context.Context)
		from  phase
		kind  finding.Kind
		text  string
	}{
		"panic at once":       {func(context.Context) { panic("oops") }, faulty, finding.Unusable, "oops"},
		"panic after answers": {func(context.Context) { panic("oops") }, healed, finding.Assertion, "oops"},
		"t.Fatal":             {func(context.Context) { runtime.Goexit() }, healed, finding.Unusable, "exited its goroutine"},
		"panic on a node":     {func(ctx context.Context) { unattended.Of(ctx)(errUnknown) }, healed, finding.Unusable, "a node panicked: internal error"},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.answer = func(ctx context.Context, r request) error {
				if r.write && r.phase == test.from {
					test.write(ctx)
				}
				return nil
			}
			s.run()
			s.tb.want(test.kind, test.text)
			if s.log != nil {
				t.Error("the history of a broken workload was checked")
			}
		})
	}
	simulate(t, c, "misuse", func(t *testing.T, s *system) {
		s.answer = func(context.Context, request) error { return fmt.Errorf("get: %w", clients.Misuse("no such key")) }
		s.run()
		s.tb.want(finding.Unusable, "no such key")
	})
}

type closesSilently struct{}

func (closesSilently) Close() {}

type closesByPointer struct{}

func (*closesByPointer) Close() error { return nil }

type hasOtherState struct{}

func (hasOtherState) State() string { return "" }

// An optional method that is never called would leave a check out in silence.
//
//dist:nodes=3 reuse
func TestAdapterIsRefused(t *testing.T) {
	c := dist.Require(t)
	for text, adapter := range map[string]any{
		"neither a client nor an error": (*conn)(nil),
		"must be a func() error":        closesSilently{},
		"has a pointer receiver":        closesByPointer{},
		"method State":                  hasOtherState{},
	} {
		simulate(t, c, fmt.Sprintf("%T", adapter), func(t *testing.T, s *system) {
			s.workload.Dial = func(*dist.Node) (any, error) { return adapter, nil }
			s.run()
			s.tb.want(finding.Unusable, text)
		})
	}
}

// While the writers wait for a leader that is cut off, its successor would get no write.
//
//dist:nodes=3 reuse
func TestStandbys(t *testing.T) {
	simulate(t, dist.Require(t), "only beside stuck writers", func(t *testing.T, s *system) {
		s.options.Standbys = true
		s.answer = func(ctx context.Context, r request) error {
			if r.node == "node-1" && r.write && r.phase == faulty {
				return await(ctx)
			}
			return nil
		}
		s.run()
		s.tb.want(passes, "")
		writers := make(map[string]int)
		seen := make(map[int]bool)
		for _, op := range s.opsThat(func(op oplog.Op) bool { return op.Steps[0].Writes() && op.Call < timeout }) {
			if !seen[op.Client] {
				seen[op.Client] = true
				writers[op.Node]++
			}
		}
		if got, want := fmt.Sprint(writers), "map[node-1:3 node-2:1 node-3:1]"; got != want {
			t.Errorf("got writers %s, want %s", got, want)
		}
	})
}

//dist:nodes=3 reuse
func TestAwait(t *testing.T) {
	c := dist.Require(t)
	simulate(t, c, "counts new answers", func(t *testing.T, s *system) {
		s.options.Clients = 1
		d := s.start()
		time.Sleep(time.Second + latency/2)
		began := time.Now()
		if err := d.Await(t.Context(), 10); err != nil || time.Since(began) != 10*latency-latency/2 {
			t.Errorf("got %v after %v, want the tenth answer", err, time.Since(began))
		}
		d.Check()
		s.tb.want(passes, "")
	})
	simulate(t, c, "counts no errors", func(t *testing.T, s *system) {
		s.answer = func(_ context.Context, r request) error {
			if r.phase == faulty {
				return errRefused
			}
			return nil
		}
		d := s.start()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := d.Await(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
		d.Check()
		s.tb.want(passes, "")
	})
	simulate(t, c, "for nothing", func(t *testing.T, s *system) {
		s.start().Await(t.Context(), 0)
		s.tb.want(finding.Unusable, "positive number")
	})
	simulate(t, c, "after Check", func(t *testing.T, s *system) {
		d := s.start()
		d.Check()
		d.Await(t.Context(), 1)
		s.tb.want(finding.Unusable, "Check already stopped the clients")
	})
}

// A fault before the first write has nothing to destroy.
//
//dist:nodes=3 reuse
func TestTrialWaitsForFirstWrite(t *testing.T) {
	c := dist.Require(t)
	for name, election := range map[string]time.Duration{"in time": liveness / 2, "too late": 2 * liveness} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			began := time.Now()
			s.answer = func(_ context.Context, r request) error {
				if r.write && time.Since(began) < election {
					return errRefused
				}
				time.Sleep(5 * latency)
				return nil
			}
			s.start()
			err := s.tb.scope.Tally.Gates()[0].Served()
			f, answers := finding.Classify(0, err), s.tb.scope.Tally.Counts().Answers
			if election < liveness && (err != nil || time.Since(began) < election || answers == 0) {
				t.Errorf("got %v after %v and %d answers, want a write", err, time.Since(began), answers)
			}
			if election > liveness && (f.Kind != finding.Timeout || !f.Unserved || answers != 0) {
				t.Errorf("got %v, %+v and %d answers; want a timeout, since reads do not count", err, f, answers)
			}
		})
	}
}
