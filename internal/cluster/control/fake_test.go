package control_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file simulates the processes of a cluster. The hub, the supervisors and the control channels
// are real, and run in fake time.

// startTimeout is how long a service of these clusters may take to listen.
const startTimeout = 30 * time.Second

// A cluster is a hub and its nodes.
type cluster struct {
	*control.Hub
	t     *testing.T
	nodes []*node

	noticed journal // the nodes whose exits the test has seen, according to the hub
	served  journal // the outcomes of the starts of services: "pid 1: ok"
	said    journal // "node-1: text"
}

// simulate runs a test in fake time on a cluster with one group of running nodes. The options
// change its configuration.
func simulate(t *testing.T, nodes int, test func(*testing.T, *cluster), options ...func(*control.Config)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		guarded := make(chan struct{})
		close(guarded)
		config := control.Config{
			Who: t.Name(), Groups: []lease.Group{{Nodes: nodes, Start: startTimeout}}, Recorder: new(lease.Recorder),
			Guard: func() <-chan struct{} { return guarded },
			Say: func(node string, w nodeproto.Words) error {
				c.said.add(node + ": " + w.Text)
				return nil
			},
		}
		for _, option := range options {
			option(&config)
		}
		for _, g := range config.Groups {
			for i := range g.Nodes {
				n := &node{cluster: c, index: len(c.nodes), late: g.Late > 0}
				n.Supervisor = supervisor.New(supervisor.Config{Name: nodeproto.NodeName(g.Name, i), Runner: runner{node: n}, Remote: true})
				c.nodes, config.Nodes = append(c.nodes, n), append(config.Nodes, n.Supervisor)
			}
		}
		c.Hub = control.NewHub(config)
		c.Open(witness{cluster: c})
		for _, n := range c.nodes {
			if !n.late {
				check(t, n.start(t.Context()))
			}
		}
		defer func() {
			c.Close()
			for _, n := range c.nodes {
				n.kill()
			}
			settle()
		}()
		test(t, c)
	})
}

func (c *cluster) hub() *control.Hub { return c.Hub }

// groups is an option of simulate that replaces its group.
func groups(all ...lease.Group) func(*control.Config) {
	return func(c *control.Config) { c.Groups = all }
}

// A witness writes down what the hub tells it.
type witness struct {
	lease.Witness
	cluster *cluster
}

func (w witness) Noticed(p *supervisor.Process) { w.cluster.noticed.add(p.Node.(*process).node.Name()) }

func (w witness) Serving(_ string, p *supervisor.Process) (done func(error)) {
	return func(err error) {
		outcome := "ok"
		if errors.As(err, new(*supervisor.LostError)) {
			outcome = "lost"
		} else if err != nil {
			outcome = "failed"
		}
		w.cluster.served.add(fmt.Sprintf("pid %d: %s", p.Node.PID(), outcome))
	}
}

// A node outlasts its processes.
type node struct {
	*supervisor.Supervisor
	cluster *cluster
	index   int
	late    bool

	received journal      // the requests of the test, over all processes: "serve:kv argument"
	handlers sync.Map     // by method, they replace the default answers
	pids     atomic.Int32 // so far
}

// A handler answers a request on a node.
type handler func(ctx context.Context, p *process, body []byte) ([]byte, error)

func (n *node) on(method string, h handler) { n.handlers.Store(method, h) }

func (n *node) process() *process { return n.Current().Node.(*process) }

func (n *node) start(ctx context.Context) error {
	return n.Do(func(c *supervisor.Control) error { return n.cluster.Start(ctx, n.index, "restart", c, false) })
}

func (n *node) kill() {
	check(n.cluster.t, n.Do(func(c *supervisor.Control) error { return c.Kill("killed by the test") }))
}

func (n *node) pause() { check(n.cluster.t, n.Do((*supervisor.Control).Pause)) }

// call calls one of functions.
func (n *node) call(ctx context.Context, function, argument string) (string, error) {
	result, err := n.cluster.Call(ctx, n.index, "call "+function, nodeproto.MethodFunc+function, []byte(argument))
	return string(result), err
}

// begin is call in the background.
func (n *node) begin(ctx context.Context, function, argument string) outcome {
	return begin(func() error {
		_, err := n.call(ctx, function, argument)
		return err
	})
}

// A runner starts the processes of a node.
type runner struct {
	supervisor.Runner
	node *node
}

func (r runner) Start(_ context.Context, l supervisor.Launch) (supervisor.Started, error) {
	n := r.node
	p := &process{node: n, pid: int(n.pids.Add(1)), done: make(chan struct{})}
	ours, theirs := net.Pipe()
	p.testEnd, p.nodeEnd = wire.New(ours, control.Handler(n.cluster.hub, n.index)), wire.New(theirs, p.answer)
	go p.testEnd.Serve()
	go p.nodeEnd.Serve()
	l.Spawned(p)
	return supervisor.Started{Node: p}, nil
}

func (runner) Kill(p *supervisor.Process) error { return p.Node.Kill() }
func (runner) Traits() supervisor.Traits        { return supervisor.Traits{} }

// A process is one incarnation of a node.
type process struct {
	engine.Node
	node             *node
	pid              int
	testEnd, nodeEnd *wire.Conn
	arrivals         atomic.Uint64

	once   sync.Once
	status diagnostics.Exit
	done   chan struct{}
}

func (p *process) PID() int               { return p.pid }
func (p *process) Conn() *wire.Conn       { return p.testEnd }
func (p *process) LogFile() string        { return "" }
func (p *process) LogFrom() int64         { return 0 }
func (p *process) Done() <-chan struct{}  { return p.done }
func (p *process) Exit() diagnostics.Exit { return p.status }
func (p *process) Pause() error           { return nil }

func (p *process) Kill() error {
	p.exit(diagnostics.Exit{Code: -1, Signal: syscall.SIGKILL.String()})
	return nil
}

func (p *process) crash() { p.exit(diagnostics.Exit{Code: 3}) }

func (p *process) exit(status diagnostics.Exit) {
	p.once.Do(func() {
		p.status = status
		p.nodeEnd.Close()
		close(p.done)
	})
}

type stepKey struct{}

func (p *process) answer(ctx context.Context, method string, body []byte) ([]byte, error) {
	method, step, _ := strings.Cut(method, nodeproto.StepMark)
	id, _ := strconv.ParseUint(step, 10, 64)
	ctx = context.WithValue(ctx, stepKey{}, id)
	p.node.received.add(strings.TrimSpace(method + " " + string(body)))
	if h, ok := p.node.handlers.Load(method); ok {
		return h.(handler)(ctx, p, body)
	}
	if function, ok := strings.CutPrefix(method, nodeproto.MethodFunc); ok {
		return functions[function](ctx, p, body)
	}
	if method == nodeproto.MethodStacks {
		return []byte("goroutine 1 [select]:\nmain.main()\n\t/src/main.go:1 +0x1\n"), nil
	}
	return nil, nil
}

// functions are those that the tests call.
var functions = map[string]handler{
	"echo":  func(_ context.Context, _ *process, body []byte) ([]byte, error) { return body, nil },
	"fail":  func(_ context.Context, _ *process, body []byte) ([]byte, error) { return nil, errors.New(string(body)) },
	"panic": func(_ context.Context, _ *process, body []byte) ([]byte, error) { panic(string(body)) },
	"crash": crash,
	"hang":  hang,
	"meet": func(ctx context.Context, p *process, name []byte) ([]byte, error) {
		return nil, p.barrier(ctx, string(name))
	},
}

func crash(_ context.Context, p *process, _ []byte) ([]byte, error) {
	p.crash()
	return nil, nil
}

// hang ignores its context.
func hang(_ context.Context, p *process, _ []byte) ([]byte, error) {
	<-p.done
	return nil, nil
}

// after returns a handler that succeeds after a delay.
func after(delay time.Duration) handler {
	return func(ctx context.Context, _ *process, _ []byte) ([]byte, error) {
		select {
		case <-time.After(delay):
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// tell sends a request to the test.
func (p *process) tell(method string, message any) ([]byte, error) {
	body, err := wire.Marshal(message)
	if err != nil {
		return nil, err
	}
	return p.nodeEnd.Call(context.Background(), method, body)
}

// barrier waits at a barrier as package node does: the end of ctx only asks the hub to withdraw the arrival.
func (p *process) barrier(ctx context.Context, name string) error {
	step, _ := ctx.Value(stepKey{}).(uint64)
	r := nodeproto.BarrierRequest{ID: p.arrivals.Add(1), Name: name, Step: step}
	defer context.AfterFunc(ctx, func() { p.tell(nodeproto.MethodBarrierLeave, r) })()
	body, err := p.tell(nodeproto.MethodBarrier, r)
	if err != nil {
		return err
	}
	answer, err := wire.Unmarshal[nodeproto.BarrierAnswer](body)
	if err != nil || !answer.Failed {
		return err
	}
	failure := &nodeproto.BarrierError{Name: name, Arrived: answer.Arrived, Missing: answer.Missing}
	if answer.GaveUp {
		failure.Err = ctx.Err()
	}
	return failure
}

// settle lets all messages arrive. A control channel may leave one unread for a millisecond.
func settle() {
	time.Sleep(5 * time.Millisecond)
	synctest.Wait()
}

// An outcome is the result of something that runs in the background.
type outcome chan error

// begin starts f, and returns when it has got as far as it can.
func begin(f func() error) outcome {
	o := make(outcome, 1)
	go func() { o <- f() }()
	settle()
	return o
}

// now returns the result, which must not depend on any timeout.
func (o outcome) now(t *testing.T) error {
	t.Helper()
	settle()
	if len(o) == 0 {
		t.Fatal("it has not returned")
	}
	return <-o
}

// wantWaiting fails the test if any of the results comes within a second.
func wantWaiting(t *testing.T, all ...outcome) {
	t.Helper()
	time.Sleep(time.Second)
	for i, o := range all {
		if len(o) > 0 {
			t.Fatalf("wait %d has returned too early, with error %v", i+1, <-o)
		}
	}
}

// wantDone fails the test unless all have succeeded.
func wantDone(t *testing.T, all ...outcome) {
	t.Helper()
	for _, o := range all {
		check(t, o.now(t))
	}
}

// A journal is a list of texts that is safe for concurrent use.
type journal struct {
	mu      sync.Mutex
	entries []string
}

func (j *journal) add(entry string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, entry)
}

// take returns the entries since the last call.
func (j *journal) take() (entries []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	entries, j.entries = j.entries, nil
	return entries
}

func (j *journal) want(t *testing.T, want ...string) {
	t.Helper()
	if got := j.take(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got error %v, want %v", err, want)
	}
}

func wantText(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

func as[E error](t *testing.T, err error) E {
	t.Helper()
	e, ok := errors.AsType[E](err)
	if !ok {
		t.Fatalf("got error %v, want a %T", err, e)
	}
	return e
}

func (runner) Attach(context.Context, *supervisor.Process) error { return nil }
