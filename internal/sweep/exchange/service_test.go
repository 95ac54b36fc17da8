package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/nodes"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/private"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// This file simulates a service, its database and their links, so that a sweep runs in fake time. The real
// nodes are idle, and only lend their names to the service. Package explore tests sweeps of real processes.

const (
	database = 2                // its index, after the two nodes of the service
	worker   = 3                // a node of a third group
	transit  = time.Millisecond // of a request
)

// A service has the scenario of a sweep, which a test may change before it calls sweep.
type service struct {
	exchange.Scenario
	// handle serves a request. It should leave the counter of its id at 1.
	handle     func(*order) error
	restartErr error
	atomic     bool // the servers speak Redis's protocol, so no two of their commands race
	untraced   bool // the tap cannot refuse a dial
	untapped   func() ([]netip.AddrPort, error)

	t     *testing.T
	group *nodes.Group

	mu           sync.Mutex
	tap          *fault.Tap
	incarnations [2]incarnation // of each node
	counters     map[string]int
	runs         []*story
}

// An incarnation is one process of a node.
type incarnation struct {
	ctx  context.Context
	kill context.CancelFunc
}

// A story is what has happened to one id.
type story struct {
	id     string
	events []string
	calls  []int  // the nodes
	broken string // the command whose exchange the sweep has interfered with first; "" if there is none
}

func (s *story) isRepeat() bool { return len(s.calls) > 1 && s.calls[0] == s.calls[1] }

// simulate runs a subtest in fake time. c has two nodes.
func simulate(t *testing.T, c *dist.Cluster, name string, handle func(*order) error, test func(*testing.T, *service)) {
	t.Run(name, func(t *testing.T) {
		c := c.Try() // a copy
		synctest.Test(t, func(t *testing.T) {
			s := &service{handle: handle, t: t, counters: make(map[string]int)}
			s.untapped = func() ([]netip.AddrPort, error) { return nil, nil }
			for i := range s.incarnations {
				s.incarnations[i].ctx, s.incarnations[i].kill = context.WithCancel(t.Context())
			}
			private.Set(c, s.injector())
			s.group = nodes.New(t, c)
			s.Scenario = exchange.Scenario{Subject: s.group, Requests: []exchange.Request{s.group.Bind(s.request)}, Check: s.check, Ways: []tap.Way{tap.LostReply}}
			defer time.Sleep(time.Hour) // for abandoned work to end
			test(t, s)
		})
	})
}

// A serviceProxy has the methods of a proxy that a sweep calls.
type serviceProxy struct {
	fault.Proxy
	s *service
}

func (serviceProxy) Identify() {}

func (p serviceProxy) Untapped() ([]netip.AddrPort, error) { return p.s.untapped() }

func (p serviceProxy) Tap(tap fault.Tap) (func(), error) {
	p.s.do(func() { p.s.tap = &tap })
	return func() { p.s.do(func() { p.s.tap = nil }) }, nil
}

func (s *service) injector() *fault.Injector {
	return fault.New(fault.Cluster{
		Nodes: []fault.Node{
			{Name: "node-1", Group: "api", Place: fault.InProcess},
			{Name: "node-2", Group: "api", Place: fault.InProcess},
			{Name: "db-1", Group: "db", Place: fault.InProcess},
			{Name: "worker-1", Group: "worker", Place: fault.InProcess},
		},
		Executors: map[fault.Layer]fault.Executor{fault.Process: executor{s}},
		Allow:     func(string) error { return nil },
		Running:   func(int) bool { return true },
		Serves:    func(int) bool { return true },
		Exit:      func(int) fault.Exit { return fault.NoExit },
		Proxy:     func() (fault.Proxy, error) { return serviceProxy{s: s}, nil },
		Record:    func(fault.Event) {},
	})
}

// An executor kills and restarts the nodes.
type executor struct{ *service }

func (x executor) Execute(_ context.Context, c fault.Change) (fault.Result, error) {
	x.note("%s %s", c.Op.Kind, c.Op.Nodes[0])
	x.mu.Lock()
	defer x.mu.Unlock()
	l := &x.incarnations[c.Node()]
	if c.Op.Kind == fault.Kill {
		l.kill()
	} else if l.ctx, l.kill = context.WithCancel(x.t.Context()); x.restartErr != nil {
		return fault.Result{}, x.restartErr
	}
	return fault.Result{Hits: 1}, nil
}

func (executor) Close() error { return nil }

// do calls f with the service locked.
func (s *service) do(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// note adds an event to the latest run.
func (s *service) note(format string, args ...any) {
	s.do(func() {
		run := s.runs[len(s.runs)-1]
		run.events = append(run.events, fmt.Sprintf(format, args...))
	})
}

// brokenRuns returns the runs in which the sweep has interfered.
func (s *service) brokenRuns() (runs []*story) {
	s.do(func() { runs = slices.DeleteFunc(slices.Clone(s.runs), func(r *story) bool { return r.broken == "" }) })
	return runs
}

// wantBroken checks which commands the sweep has broken, in order, without the repeats for a retry on the same node.
func (s *service) wantBroken(want string) {
	s.t.Helper()
	var got []string
	for _, run := range s.brokenRuns() {
		if !run.isRepeat() {
			got = append(got, run.broken)
		}
	}
	if !slices.Equal(got, strings.Fields(want)) {
		s.t.Errorf("the sweep has broken %q, want %q", got, want)
	}
}

func (s *service) request(ctx context.Context, n *dist.Node, id string) error {
	o := &order{service: s, id: id, node: n.Index()}
	s.do(func() {
		if s.runs == nil || s.runs[len(s.runs)-1].id != id {
			s.runs = append(s.runs, &story{id: id})
		}
		o.ctx, o.run = s.incarnations[o.node].ctx, len(s.runs)
		s.runs[o.run-1].calls = append(s.runs[o.run-1].calls, o.node)
	})
	var failure error
	err := s.exchange(ctx, fault.Target{From: fault.Client, To: o.node}, "ORDER", id, func() { failure = s.handle(o) })
	if err == nil {
		err = failure
	}
	if err != nil && o.ctx.Err() != nil {
		err = errKilled
	}
	s.note("%s: %v", n.Name(), err)
	return err
}

var errKilled = errors.New("killed")

func (s *service) check(_ context.Context, id string, _ []error) (err error) {
	s.do(func() {
		if n := s.counters[id]; n != 1 {
			err = fmt.Errorf("the counter of %s is %d", id, n)
		}
	})
	return err
}

// An order is one request on a node.
type order struct {
	*service
	ctx  context.Context // of its process
	id   string
	node int
	run  int // from 1
}

// query sends a command to the database, and returns the old value of the order's counter. ADD increments
// that, SET sets it to 1, and any other command only reads.
func (o *order) query(command string) (int, error) {
	var old int
	err := o.exchange(o.ctx, fault.Target{From: o.node, To: database}, command, o.id, func() {
		o.note("%s", command)
		o.do(func() {
			switch old = o.counters[o.id]; command {
			case "ADD":
				o.counters[o.id]++
			case "SET":
				o.counters[o.id] = 1
			}
		})
	})
	if err != nil {
		return 0, err
	}
	return old, nil
}

// exchange sends one request over a new connection, and waits for the reply. serve is the server's work.
func (s *service) exchange(ctx context.Context, link fault.Target, command, id string, serve func()) error {
	c := &conn{result: make(chan error, 1)}
	var tap *fault.Tap
	if s.do(func() { tap = s.tap }); tap == nil {
		return errors.New("the sweep is over")
	}
	if link.From != fault.Client && !s.untraced && tap.Refuses(link) {
		time.Sleep(transit)
		return errors.New("refused")
	}
	open := tap.Open
	if link.From > database {
		open = tap.OpenOther
	}
	filter := open(link, c, nil)
	interfered := func() {
		s.do(func() {
			// The reply to a late request ends its run, so the next one may have begun by now.
			for _, run := range s.runs {
				if run.id == id && run.broken == "" {
					run.broken = command
				}
			}
		})
	}
	request, reply := command+" "+id+"\n", "OK\n"
	if s.atomic {
		request, reply = fmt.Sprintf("*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(command), command, len(id), id), "+OK\r\n"
	}
	c.deliver = func() {
		time.Sleep(transit)
		if serve(); filter(fault.Replies, []byte(reply)) {
			c.finish(nil)
		} else {
			interfered()
		}
	}
	if filter(fault.Requests, []byte(request)) {
		c.Send(fault.Requests, []byte(request))
	} else if !c.readAhead {
		interfered()
	}
	select {
	case err := <-c.result:
		time.Sleep(transit) // so that a kill comes first
		return errors.Join(err, ctx.Err())
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A conn carries one exchange.
type conn struct {
	deliver   func()
	readAhead bool       // the tap has hoped for a protocol, and then sent the request itself
	result    chan error // for the dialer, which gets only the first
}

func (c *conn) finish(err error) {
	select {
	case c.result <- err:
	default:
	}
}

var errReset = errors.New("reset")

func (c *conn) ReadAhead(fault.Direction, time.Duration) []byte {
	c.readAhead = true
	return nil
}

func (c *conn) Send(fault.Direction, []byte) { go c.deliver() }
func (c *conn) Remember(any) any             { return nil }
func (c *conn) Abandon()                     { c.finish(errReset) }

func (c *conn) End(reset bool) {
	if reset {
		c.finish(errReset)
	} else {
		c.finish(io.EOF)
	}
}

// A result is the testing.TB of a sweep, and what that has said.
type result struct {
	testing.TB
	err      error
	failures []string
	findings []finding.Finding
	summary  string
	logging  sync.Mutex // with -v, progress is logged from another goroutine
}

func (r *result) Logf(format string, args ...any) {
	r.logging.Lock()
	defer r.logging.Unlock()
	r.summary += fmt.Sprintf(format, args...)
}

func (r *result) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
	r.findings = append(r.findings, finding.Classify(0, args...))
}

// SkipNow keeps a sweep that is skipped from hiding the result of the real test.
func (r *result) SkipNow() {}

func (s *service) sweep() *result {
	r := &result{TB: s.t}
	r.err = exchange.Run(s.t.Context(), r, s.Scenario)
	if s.tap != nil {
		s.t.Error("the tap is still installed")
	}
	return r
}

// wantFailures checks that the sweep has reached a verdict, with one violation for each text.
func (r *result) wantFailures(texts ...string) {
	r.Helper()
	if r.err != nil || len(r.failures) != len(texts) {
		r.Fatalf("got error %v and %d failures, want %d:\n%s", r.err, len(r.failures), len(texts), strings.Join(r.failures, "\n"))
	}
	for i, text := range texts {
		if r.findings[i].Kind != finding.Violation || !strings.Contains(r.failures[i], text) {
			r.Fatalf("failure %d has kind %d, want a violation with %q:\n%s", i+1, r.findings[i].Kind, text, r.failures[i])
		}
	}
}

// wantError checks that the sweep has neither passed nor accused the service.
func (r *result) wantError(kind finding.Kind, text string) {
	r.Helper()
	if got := finding.Classify(finding.Unusable, r.err).Kind; r.err == nil || got != kind || !strings.Contains(r.err.Error(), text) || r.failures != nil {
		r.Fatalf("got error %v of kind %d and failures %q, want only an error of kind %d with %q", r.err, got, r.failures, kind, text)
	}
}

func (r *result) wantSummary(text string) {
	r.Helper()
	if !strings.Contains(r.summary, text) {
		r.Fatalf("the summary lacks %q:\n%s", text, r.summary)
	}
}

const passLine = "no failure found"

func (r *result) wantPass() {
	r.Helper()
	r.wantFailures()
	r.wantNoGap()
	r.wantSummary(passLine)
}

// wantSkip checks that the sweep has had its test skipped for a gap.
func (r *result) wantSkip(gap string) {
	r.Helper()
	r.wantFailures()
	if r.wantSummary("[" + gap + "]"); !account.WillSkip(r) || strings.Contains(r.summary, passLine) {
		r.Fatalf("the sweep passes:\n%s", r.summary)
	}
}

// wantUnchecked checks that the sweep has failed its test for nothing but a lack of evidence.
func (r *result) wantUnchecked(gap string) {
	r.Helper()
	text := strings.Join(r.failures, "\n")
	if r.err != nil || !strings.HasPrefix(text, "not checked: ") || !strings.Contains(text, "["+gap+"]") || strings.Contains(r.summary, passLine) {
		r.Fatalf("got error %v and failures %q, want the gap %s:\n%s", r.err, r.failures, gap, r.summary)
	}
}

// wantPassOr is wantUnchecked, or wantPass if gap is "".
func (r *result) wantPassOr(gap string) {
	r.Helper()
	if gap == "" {
		r.wantPass()
	} else {
		r.wantUnchecked(gap)
	}
}
