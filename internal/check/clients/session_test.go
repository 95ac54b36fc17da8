package clients_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/finding"
)

// opsOf returns the operations of some kinds in the checked history.
func (s *system) opsOf(funcs ...oplog.Func) []oplog.Op {
	return s.opsThat(func(op oplog.Op) bool { return slices.Contains(funcs, op.Steps[0].Func) })
}

// A lock's holder has to keep its connection and its place in the history, whatever the clients do.
//
//dist:nodes=3 reuse
func TestDetachedSession(t *testing.T) {
	simulate(t, dist.Require(t), "outlasts the final read", func(t *testing.T, s *system) {
		s.options.Clients = 1
		var adapters []*conn
		renew := func(_ context.Context, adapter any) (clients.Result, error) {
			adapters = append(adapters, adapter.(*conn))
			return nil, errRefused
		}
		s.sequel = func(session *clients.Session) {
			session.Detach(func(session *clients.Session) {
				for range 6 { // more refusals than a client accepts from one adapter
					session.Do(oplog.Step{Func: oplog.Renew}, renew)
				}
				<-session.Context().Done()
				session.Note(oplog.Step{Func: oplog.Abandon}, time.Now())
			})
		}
		s.run()
		s.tb.want(passes, "")
		if len(adapters) != 6 || slices.ContainsFunc(adapters, func(c *conn) bool { return !c.first }) {
			t.Errorf("got adapters %v, want the client's first one six times", adapters)
		}
		ops := s.opsThat(func(op oplog.Op) bool { return op.Client == s.log.Ops[0].Client })
		if len(ops) != 8 || ops[1].Outcome != oplog.Failed {
			t.Errorf("the holder has %d operations, want its write, six refusals and its note", len(ops))
		}
		if last := s.log.Ops[len(s.log.Ops)-1]; last.Steps[0].Func != oplog.Abandon {
			t.Errorf("the last operation is %+v, want the session's", last)
		}
	})
}

//dist:nodes=3 reuse
func TestSequel(t *testing.T) {
	c := dist.Require(t)
	simulate(t, c, "keeps the context of a transaction", func(t *testing.T, s *system) {
		s.options.Clients = 1
		var transaction atomic.Value
		s.answer = func(ctx context.Context, _ request) error {
			transaction.Store(ctx)
			return nil
		}
		s.sequel = func(session *clients.Session) {
			session.Do(oplog.Step{Func: oplog.Ack}, func(context.Context, any) (clients.Result, error) {
				return nil, transaction.Load().(context.Context).Err()
			})
		}
		s.run()
		s.tb.want(passes, "")
		if acks := s.opsOf(oplog.Ack); len(acks) != 1 || acks[0].Outcome != oplog.OK {
			t.Errorf("got %+v, want one successful ack", acks)
		}
	})
	simulate(t, c, "loses an adapter that hangs", func(t *testing.T, s *system) {
		s.sequel = func(session *clients.Session) {
			op := session.Do(oplog.Step{Func: oplog.Ack}, func(context.Context, any) (clients.Result, error) { return nil, s.hang() })
			if op.Outcome != oplog.Indeterminate || session.Connected() {
				t.Errorf("got %+v, connected: %t; want an unknown outcome and no adapter", op, session.Connected())
			}
		}
		s.run()
		s.tb.want(passes, "")
		if acks := s.opsOf(oplog.Ack); len(acks) != 1 {
			t.Errorf("got %+v, want one ack", acks)
		}
	})
}

// watch gives node-1 a session that subscribes again until it ends. call gets a function that delivers a value.
func (s *system) watch(fresh bool, call func(ctx context.Context, c *conn, deliver func(oplog.Value)) error) {
	sub := clients.Subscription{
		Method: "Watch", Step: oplog.Step{Func: oplog.Watch},
		Fresh: func(oplog.Step) bool { return fresh },
		Ended: func(*oplog.Op) {},
		Call: func(ctx context.Context, adapter any, push func(clients.Push)) error {
			return call(ctx, adapter.(*conn), func(v oplog.Value) {
				push(func(*oplog.Symbols) (oplog.Step, bool) { return oplog.Step{Func: oplog.Deliver, Value: v}, true })
			})
		},
	}
	s.workload.Background = func(node string) []clients.Sequel {
		if node != "node-1" {
			return nil
		}
		return []clients.Sequel{func(session *clients.Session) {
			for session.Context().Err() == nil {
				if session.Connect() {
					session.Listen(session.Context(), sub)
				}
			}
		}}
	}
}

//dist:nodes=3 reuse
func TestSubscription(t *testing.T) {
	c := dist.Require(t)
	for name, end := range map[string]error{"fails": errUnknown, "returns too early": nil} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			var first atomic.Pointer[conn]
			s.watch(true, func(ctx context.Context, c *conn, deliver func(oplog.Value)) error {
				if first.CompareAndSwap(nil, c) {
					deliver(1)
					time.AfterFunc(time.Second, func() { deliver(-1) })
					return end
				}
				if first.Load() == c {
					t.Error("the adapter of a failed subscription is used again")
				}
				deliver(2)
				defer deliver(-2)
				return await(ctx)
			})
			s.run()
			s.tb.want(passes, "")
			watches, events := s.opsOf(oplog.Watch), s.opsOf(oplog.Deliver)
			if len(watches) != 2 || len(events) != 2 {
				t.Fatalf("got %+v and %+v, want two watches, without what they deliver after their end", watches, events)
			}
			if watches[0].Outcome != oplog.Failed || watches[1].Outcome != oplog.OK || watches[0].Client == watches[1].Client {
				t.Errorf("got %+v, want a failure and a success of different clients", watches)
			}
			for i, event := range events {
				if event.Client != watches[i].Client || event.Steps[0].Value != oplog.Value(i+1) {
					t.Errorf("got %+v, want the event of %+v", event, watches[i])
				}
			}
		})
	}
	simulate(t, c, "hangs", func(t *testing.T, s *system) {
		s.watch(true, func(context.Context, *conn, func(oplog.Value)) error { return s.hang() })
		s.run()
		s.tb.want(finding.Unusable, "the adapter's Watch hangs")
	})
	// A backlog from before the faults does not show that the system has recovered.
	for name, fresh := range map[string]bool{"delivers new data": true, "delivers a backlog": false} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.answer = refuses(func(r request) bool { return r.phase == healed && !r.write })
			s.watch(fresh, func(ctx context.Context, _ *conn, deliver func(oplog.Value)) error {
				for ctx.Err() == nil {
					deliver(1)
					time.Sleep(time.Second)
				}
				return ctx.Err()
			})
			if s.run(); fresh {
				s.tb.want(passes, "")
			} else {
				s.tb.want(finding.Timeout, "no client completed a read")
			}
		})
	}
}
