package clients_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// This file simulates a system, its faults and a workload, so that a Driver runs in fake time. The real
// nodes are idle: they only have names, and are running or not.

const (
	latency     = 10 * time.Millisecond // of each request
	timeout     = time.Second
	liveness    = 10 * time.Second
	waitTimeout = 5 * timeout // see Options.WaitTimeout
)

// A system has the arguments of clients.Start, which a test may change before it calls start.
type system struct {
	options  clients.Options
	workload clients.Workload
	// answer is the system's behavior. By default, each request succeeds.
	answer func(context.Context, request) error
	// final returns the state of the final read after some answers. By default, one is enough.
	final      func(answers int) (count int, state clients.Finality)
	sequel     clients.Sequel // of the first write
	conclusion check.Conclusion
	ready      func(context.Context) error // waits for the nodes after healing
	restartErr error

	t       *testing.T
	tb      *trial
	cluster *dist.Cluster
	faults  *fault.Injector
	over    chan struct{} // closed at the end of the test

	log      *oplog.Log // that the checker got; nil if it was not called
	recovery clients.Recovery
	finals   int // answers to the final read

	mu     sync.Mutex
	conns  []*conn
	killed map[int]bool // by index
	ops    []string     // "pause node-1"
}

// simulate runs a subtest in fake time, with one writer and one reader for each node of c.
func simulate(t *testing.T, c *dist.Cluster, name string, test func(*testing.T, *system)) {
	t.Run(name, func(t *testing.T) {
		c := c.Try() // a copy
		synctest.Test(t, func(t *testing.T) {
			s := &system{
				options:    clients.Options{Clients: 2 * c.Size(), Timeout: timeout, Liveness: liveness, Seed: 1},
				answer:     func(context.Context, request) error { return nil },
				conclusion: check.Conclusion{Verdict: check.Valid},
				ready:      func(context.Context) error { return nil },
				t:          t, tb: newTrial(t), cluster: c, over: make(chan struct{}), killed: make(map[int]bool),
			}
			s.final = func(answers int) (int, clients.Finality) {
				if answers == 0 {
					return 0, clients.Unfinished
				}
				return answers, clients.Finished
			}
			s.workload = clients.Workload{Name: "kv", Generator: generator{s}, Checker: checker{s}}
			s.workload.Dial = func(n *dist.Node) (any, error) { return s.dial(n), nil }
			s.faults = s.injector()
			private.Set(c, s.faults)
			defer func() {
				s.tb.end()
				close(s.over)
				time.Sleep(time.Minute) // for abandoned calls to return
				synctest.Wait()
				for _, conn := range s.conns {
					if closes := conn.closes.Load(); closes != 1 {
						t.Errorf("an adapter of %s was closed %d times", conn.node, closes)
					}
				}
			}()
			test(t, s)
		})
	})
}

func (s *system) start() *clients.Driver {
	return clients.Start(s.tb, s.cluster, s.options, s.workload)
}

// run lets the clients work for some seconds, and calls Check.
func (s *system) run() {
	d := s.start()
	time.Sleep(3 * time.Second)
	d.Check()
}

// hang ignores all contexts.
func (s *system) hang() error {
	<-s.over
	return nil
}

// opsThat returns some operations of the checked history.
func (s *system) opsThat(such func(oplog.Op) bool) []oplog.Op {
	s.t.Helper()
	if s.log == nil {
		s.t.Fatalf("the history was not checked: %q", s.tb.errors)
	}
	return slices.DeleteFunc(slices.Clone(s.log.Ops), func(op oplog.Op) bool { return !such(op) })
}

// wantExcuses checks the names and subjects of what the workload has forgiven.
func (s *system) wantExcuses(want ...string) {
	s.t.Helper()
	var got []string
	for _, use := range s.tb.scope.Tally.Counts().Excuses {
		got = append(got, strings.TrimSpace(use.Name+" "+use.Subject))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got excuses %q, want %q", got, want)
	}
}

func (s *system) injector() *fault.Injector {
	exit := func(node int) fault.Exit {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.killed[node] {
			return fault.ExitByOp
		}
		return fault.NoExit
	}
	c := fault.Cluster{
		Executors: map[fault.Layer]fault.Executor{fault.Process: executor{s}},
		Allow:     func(string) error { return nil },
		Running:   func(node int) bool { return exit(node) == fault.NoExit },
		Serves:    func(int) bool { return true },
		Exit:      exit,
		AwaitExit: func(ctx context.Context, _ int) error { return await(ctx) },
		Ready:     func(ctx context.Context, _ []int) error { return s.ready(ctx) },
		Seed:      func() (uint64, error) { return 1, nil },
		Record:    func(fault.Event) {},
	}
	for _, n := range s.cluster.Nodes() {
		c.Nodes = append(c.Nodes, fault.Node{Name: n.Name(), Place: fault.InProcess})
	}
	return fault.New(c)
}

// inject applies a simulated fault to each of some nodes. It has no effect on their answers.
func (s *system) inject(kind string, nodes ...string) {
	s.t.Helper()
	for _, node := range nodes {
		op := fault.Op{Kind: kind, Nodes: []string{node}}
		if kind == fault.FlipBits {
			op.Args.Bits = 1
		}
		if _, err := s.faults.Apply(s.t.Context(), op); err != nil {
			s.t.Fatal(err)
		}
	}
}

type executor struct{ *system }

func (x executor) Execute(_ context.Context, c fault.Change) (fault.Result, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ops = append(x.ops, c.Op.Kind+" "+c.Op.Nodes[0])
	if c.Op.Kind == fault.Restart && x.restartErr != nil {
		return fault.Result{}, x.restartErr
	}
	x.killed[c.Node()] = c.Op.Kind == fault.Kill
	return fault.Result{Hits: 1}, nil
}

func (executor) Close() error { return nil }

// await waits for the end of ctx.
func await(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// A conn is an adapter.
type conn struct {
	node   string
	first  bool // it is the first of its system
	closes atomic.Int32
}

func (c *conn) Close() error {
	c.closes.Add(1)
	return nil
}

func (c *conn) base() *conn { return c }

func (s *system) dial(n *dist.Node) *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &conn{node: n.Name(), first: s.conns == nil}
	s.conns = append(s.conns, c)
	return c
}

// A phase is when a request was made. A step has it as its key.
type phase = oplog.Value

const (
	faulty phase = iota
	healed
	finalRead
)

// A request is what the system sees of an operation.
type request struct {
	*conn
	phase phase
	write bool
}

// A generator has writers write and readers read, unless they are asked for something else.
type generator struct{ *system }

func (generator) Next(turn clients.Turn) []oplog.Step {
	step := oplog.Step{Func: oplog.Write, Key: faulty}
	if turn.Want == clients.OnlyRead || turn.Want == clients.MustRead {
		step.Func = oplog.Read
	}
	if turn.Healed {
		step.Key = healed
	}
	return []oplog.Step{step}
}

func (g generator) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	r := request{adapter.(interface{ base() *conn }).base(), steps[0].Key, steps[0].Writes()}
	time.Sleep(latency)
	return func(*oplog.Op, *oplog.Symbols) (sequel clients.Sequel) {
		if r.write {
			sequel, g.sequel = g.sequel, nil
		}
		return sequel
	}, g.answer(ctx, r)
}

func (g generator) Done(_ *oplog.Log, op *oplog.Op) {
	if op.Final && op.Outcome == oplog.OK {
		g.finals++
	}
}

func (g generator) Finish(r clients.Recovery) { g.recovery = r }
func (generator) Final(clients.Turn) []oplog.Step {
	return []oplog.Step{{Func: oplog.Read, Key: finalRead}}
}
func (g generator) Progress() (int, clients.Finality) { return g.final(g.finals) }

// A checker keeps the history, and returns the system's conclusion.
type checker struct{ *system }

func (c checker) Check(_ context.Context, l *oplog.Log) check.Conclusion {
	c.log = l
	return c.conclusion
}

func (checker) Explain(*oplog.Log, check.Conclusion) string { return "the explanation" }
func (checker) Recheck(*oplog.Log, string) string           { return "" }

// A trial is the testing.TB of a Driver. It collects failures, and has a scope that counts.
type trial struct {
	testing.TB
	scope    *scope.Scope
	ctx      context.Context
	cancel   context.CancelFunc
	cleanups []func()
	errors   []string
	findings []finding.Finding
}

func newTrial(t *testing.T) *trial {
	tb := &trial{TB: t, scope: scope.Begin(scope.Trial{Name: t.Name() + "/trial", Limit: time.Hour, Aborted: t.Context()})}
	t.Cleanup(tb.scope.End)
	tb.ctx, tb.cancel = context.WithCancel(t.Context())
	return tb
}

func (t *trial) Name() string             { return t.scope.Name }
func (t *trial) Context() context.Context { return t.ctx }
func (t *trial) Cleanup(f func())         { t.cleanups = append(t.cleanups, f) }
func (t *trial) Failed() bool             { return t.errors != nil }

func (t *trial) Errorf(format string, args ...any) {
	t.errors = append(t.errors, fmt.Sprintf(format, args...))
	t.findings = append(t.findings, finding.Classify(0, args...))
}

// end does what package testing does when a test function returns.
func (t *trial) end() {
	t.cancel()
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
	t.cleanups = nil
}

// passes is the finding.Kind of no failure.
const passes finding.Kind = 0

// want ends the trial, and checks that it has passed, or has exactly one failure of a kind, with a text.
func (t *trial) want(kind finding.Kind, text string) (f finding.Finding) {
	t.Helper()
	t.end()
	switch {
	case kind == passes && t.errors == nil:
		return f
	case kind == passes, len(t.errors) != 1:
		t.Fatalf("got failures %q, want kind %d with %q", t.errors, kind, text)
	case t.findings[0].Kind != kind || !strings.Contains(t.errors[0], text):
		t.Fatalf("got kind %d with %q, want kind %d with %q", t.findings[0].Kind, t.errors[0], kind, text)
	}
	return t.findings[0]
}
