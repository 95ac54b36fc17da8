package clients_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/workload"
)

// A trimming generator adds calls of Trim to the operations of its system.
type trimming struct {
	generator
	calls *int // how many are left
	works time.Time
}

func (g trimming) Next(turn clients.Turn) []oplog.Step {
	if *g.calls == 0 || turn.Want != clients.Anything || turn.Rand.IntN(4) > 0 {
		return g.generator.Next(turn)
	}
	*g.calls--
	return []oplog.Step{{Func: oplog.Trim}}
}

func (g trimming) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	if steps[0].Func == oplog.Trim && time.Now().Before(g.works) {
		return nil, errRefused
	}
	return g.generator.Perform(ctx, adapter, steps)
}

// A sparing generator gives one node the operations of another generator.
type sparing struct {
	clients.Generator
	other clients.Generator
	node  string
}

func (g sparing) Next(turn clients.Turn) []oplog.Step {
	if turn.Node == g.node {
		return g.other.Next(turn)
	}
	return g.Generator.Next(turn)
}

// A stalling generator gets no answer to Trim.
type stalling struct{ trimming }

func (g stalling) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	if steps[0].Func == oplog.Trim {
		return nil, await(ctx)
	}
	return g.trimming.Perform(ctx, adapter, steps)
}

type stateless struct{ *conn }

func (stateless) State(context.Context) (uint64, string, error) { return 0, "", errRefused }

//dist:nodes=3 reuse
func TestMethodNeverWorks(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		calls  int
		broken time.Duration
		unmet  []string
	}{
		"never":             {20, time.Hour, []string{"request:conn.Trim always"}},
		"too few calls":     {2, time.Hour, []string{"request:conn.Trim chance"}},
		"recovers the last": {1000, waitTimeout / 2, nil},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.workload.Generator = trimming{generator{s}, &test.calls, time.Now().Add(test.broken)}
			s.start().Check()
			s.tb.want(passes, "") // the search decides
			s.wantUnmet(test.unmet...)
		})
	}
	simulate(t, c, "only followers are asked", func(t *testing.T, s *system) {
		s.workload.Generator = trimming{generator{s}, new(1000), time.Now().Add(time.Hour)}
		s.workload.Generator = sparing{s.workload.Generator, generator{s}, "node-1"}
		s.answer = refuses(func(r request) bool { return r.node != "node-1" && r.write })
		s.run()
		s.tb.want(passes, "")
		s.wantUnmet("request:conn.Trim chance")
	})
	for state, cause := range map[load.State]string{load.Calm: "always", load.Starved: "chance"} {
		simulate(t, c, "it times out "+cause, func(t *testing.T, s *system) {
			load.Assumed = state
			defer func() { load.Assumed = 0 }()
			s.workload.Generator = stalling{trimming{generator{s}, new(1000), time.Time{}}}
			s.run()
			s.tb.want(passes, "")
			s.wantUnmet("request:conn.Trim " + cause)
		})
	}
	simulate(t, c, "the trial ends early", func(t *testing.T, s *system) {
		s.workload.Generator = trimming{generator{s}, new(10), time.Now().Add(time.Hour)}
		s.start()
		time.Sleep(time.Second)
		s.tb.end()
		s.wantUnmet()
		if got := s.tb.scope.Tally.Counts().EvidenceItems; !slices.Contains(got, evidence.Request.Met("conn.Put")) {
			t.Errorf("Put is not met: %v", got)
		}
	})
	simulate(t, c, "Get", func(t *testing.T, s *system) {
		s.answer = refuses(func(r request) bool { return !r.write })
		s.run()
		s.tb.want(finding.Timeout, "not checked: Get never succeeded")
	})
	simulate(t, c, "State", func(t *testing.T, s *system) {
		s.workload.Dial = func(n *dist.Node) (any, error) { return stateless{s.dial(n)}, nil }
		s.run()
		if !s.tb.want(finding.Timeout, "not checked: State never succeeded").Refused {
			t.Error("a search would not try it without faults")
		}
	})
}

//dist:nodes=3 reuse
func TestNodeNeverAnswers(t *testing.T) {
	c := dist.Require(t)
	const silence = "no request was served or refused by node-2 within 10s"
	dialError := func(cause error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: cause} }
	for name, test := range map[string]struct {
		dial    error
		answer  func(context.Context) error
		anyNode bool
		kind    finding.Kind
	}{
		"a standby refuses requests":  {answer: func(context.Context) error { return errRefused }},
		"a standby refuses to log in": {dial: errors.New("the database is a standby")},
		"it hangs":                    {answer: await, kind: finding.Timeout},
		"it may hang":                 {answer: await, anyNode: true},
		"the port is wrong":           {dial: dialError(errors.New("connect: connection refused")), kind: finding.Timeout},
		"the port is missing":         {dial: dialError(errors.New("missing port in address")), kind: finding.Timeout},
		"the wrong port is not done": {kind: finding.Timeout, answer: func(context.Context) error {
			return fmt.Errorf("%w: %w", clients.ErrNotDone, dialError(errors.New("connect: connection refused")))
		}},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			s.options.AnyNode = test.anyNode
			s.workload.Dial = func(n *dist.Node) (any, error) {
				if n.Name() == "node-2" && test.dial != nil {
					return nil, test.dial
				}
				return s.dial(n), nil
			}
			s.answer = func(ctx context.Context, r request) error {
				if r.node == "node-2" {
					return test.answer(ctx)
				}
				return nil
			}
			s.run()
			if s.tb.want(test.kind, silence); test.kind != passes {
				s.tb.want(test.kind, "check the address and the port")
			}
			s.wantUnmet()
		})
	}
}

// A shop fails its first sales.
type shop struct {
	requests, sales atomic.Int64
	failures        int64
}

func (s *shop) Do(_ context.Context, verb string) (int64, error) {
	time.Sleep(latency)
	if verb == "sell" && s.sales.Add(1) <= s.failures {
		return 0, errUnknown
	}
	return s.requests.Add(1), nil
}

//dist:nodes=3 reuse
func TestRequestNeverWorks(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		sells    func(writes int) bool
		failures int64
		unmet    []string
	}{
		"never":            {func(n int) bool { return n%2 == 0 }, 1e9, []string{"request:shop/write=sell always"}},
		"rare, and never":  {func(n int) bool { return n%90 == 3 }, 1e9, []string{"request:shop/write=sell always"}},
		"rare, and late":   {func(n int) bool { return n%90 == 3 }, 10, nil},
		"not called again": {func(n int) bool { return n == 2 || n == 3 }, 1e9, []string{"request:shop/write=sell chance"}},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			spec := workload.Spec[string, int64]{Name: "shop", Check: func([]workload.Operation[string, int64]) []workload.Anomaly { return nil }}
			writes := 0
			spec.Next = func(_ *rand.Rand, write bool) string {
				if !write {
					return "count"
				}
				if writes++; test.sells(writes) {
					return "sell"
				}
				return "buy"
			}
			server := &shop{failures: test.failures}
			dial := func(*dist.Node) (workload.CustomClient[string, int64], error) { return server, nil }
			w := workload.Custom(s.tb, s.cluster, spec, dial, workload.Seed(1))
			time.Sleep(10 * latency)
			w.Check()
			s.tb.want(passes, "")
			s.wantUnmet(test.unmet...)
		})
	}
}

// A limitedLog is a correct stream that fails values above a size.
type limitedLog struct {
	limit  atomic.Int64
	fail   func(context.Context) error
	mu     sync.Mutex
	events []workload.Event
}

func (l *limitedLog) Publish(ctx context.Context, key, value string) (uint64, error) {
	time.Sleep(latency)
	if int64(len(value)) > l.limit.Load() {
		return 0, l.fail(ctx)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, workload.Event{Position: uint64(len(l.events) + 1), Key: key, Value: value})
	return uint64(len(l.events)), nil
}

func (l *limitedLog) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	for ; ctx.Err() == nil; time.Sleep(latency) {
		l.mu.Lock()
		events := l.events[after:]
		l.mu.Unlock()
		for _, e := range events {
			emit(e)
			after = e.Position
		}
	}
	return ctx.Err()
}

//dist:nodes=3 reuse
func TestSizeLimit(t *testing.T) {
	c := dist.Require(t)
	start := func(s *system, l *limitedLog) *workload.Workload {
		dial := func(*dist.Node) (workload.StreamClient, error) { return l, nil }
		return workload.Stream(s.tb, s.cluster, workload.NoGaps, dial, workload.Seed(1), workload.Liveness(liveness)) // this seed pads
	}
	rejects := func(context.Context) error { return errRefused }
	for name, test := range map[string]struct {
		limit int64
		fail  func(context.Context) error
		size  int // of the last value; 0: any
		unmet []string
	}{
		"no limit":      {1 << 20, rejects, 8192, nil},
		"NOTIFY":        {7999, rejects, 4096, nil},
		"varchar":       {255, rejects, 128, nil},
		"unknown error": {7999, func(context.Context) error { return errUnknown }, 4096, []string{"size always"}},
		"hangs":         {7999, await, 0, []string{"size always"}},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			l := &limitedLog{fail: test.fail}
			time.AfterFunc(timeout/2, func() { l.limit.Store(test.limit) }) // a slow start is not a limit
			start(s, l).Check()
			s.tb.want(passes, "")
			s.wantUnmet(test.unmet...)
			if last := l.events[len(l.events)-1].Value; test.size > 0 && len(last) != test.size {
				t.Errorf("%s has %d bytes, want %d", strings.TrimRight(last, "x"), len(last), test.size)
			}
		})
	}
	simulate(t, c, "begins after a fault", func(t *testing.T, s *system) {
		l := &limitedLog{fail: rejects}
		l.limit.Store(1 << 20)
		w := start(s, l)
		s.inject(fault.Pause, "node-1")
		l.limit.Store(7999)
		w.Check()
		s.tb.want(finding.Timeout, "no client completed a write")
	})
}
