package podnode

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/mux"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Provider creates pods.
type Provider interface {
	// Pod creates a pod in which this binary runs, with the variables [EnvAgent], which names dir there, and [EnvAddr]. It has
	// its own timeout. Its error is an *engine.Error, unless ctx ended.
	Pod(ctx context.Context, dir string) (Pod, error)
	// Close removes all pods.
	Close() error
}

// A Pod is a pod that a Provider has created.
type Pod struct {
	Name   string
	Stream io.ReadWriteCloser
	Lost   func() string // why the stream has ended, as far as that is known
}

// An Engine starts nodes in pods. It implements engine.Engine. It is safe for concurrent use.
type Engine struct {
	provider Provider
	root     func() (string, error) // returns the run's directory on this machine
	secret   string                 // authenticates agents to each other
	seq      atomic.Uint64
	sums     sums

	mu     sync.Mutex
	pods   []*pod          // the pods that exist or are being created
	number int             // of the last pod
	dirs   map[string]*pod // by a node's directory: the pod that has it
	closed bool
}

// New returns an engine. root is the directory of the run, which has the same name in the pods.
func New(p Provider, root func() (string, error)) *Engine {
	var secret [16]byte
	rand.Read(secret[:])
	return &Engine{provider: p, root: root, secret: hex.EncodeToString(secret[:]), dirs: make(map[string]*pod)}
}

// Root implements engine.Engine.
func (e *Engine) Root() (string, error) { return e.root() }

// Guard implements engine.Engine: a pod ends with its stream.
func (e *Engine) Guard() {}

// Sweep implements engine.Engine. It does nothing, because the agents sweep their own pods.
func (e *Engine) Sweep([]engine.Node) []string { return nil }

// Close implements engine.Engine. It does not wait for pods that are still being created: the Provider abandons them.
func (e *Engine) Close() error {
	e.mu.Lock()
	e.closed = true
	pods := e.pods
	e.pods = nil
	e.mu.Unlock()
	for _, p := range pods {
		select {
		case <-p.ready:
			if p.err == nil {
				p.mux.Close()
			}
		default:
		}
	}
	return e.provider.Close()
}

// choose returns want pods for a cluster, preferring the pods that the fewest clusters have nodes in. It creates pods as they are
// needed, up to a total of most, or of want if that is larger.
func (e *Engine) choose(ctx context.Context, want, most int) ([]*pod, error) {
	root, err := e.root()
	if err != nil {
		return nil, err
	}
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		return nil, errors.New("the engine has been closed")
	}
	e.pods = slices.DeleteFunc(e.pods, (*pod).isLost)
	idle := 0
	for _, p := range e.pods {
		if p.clusters == 0 {
			idle++
		}
	}
	for ; idle < want && len(e.pods) < max(want, most); idle++ {
		e.number++
		p := &pod{engine: e, number: e.number, ready: make(chan struct{}), processes: make(map[uint64]*node)}
		e.pods = append(e.pods, p)
		go p.begin(root)
	}
	chosen := slices.SortedStableFunc(slices.Values(e.pods), func(a, b *pod) int { return cmp.Compare(a.clusters, b.clusters) })[:want]
	for _, p := range chosen {
		p.clusters++
	}
	e.mu.Unlock()
	var errs []error
	for _, p := range chosen {
		select {
		case <-p.ready:
			errs = append(errs, p.err)
		case <-ctx.Done():
			e.leave(chosen)
			return nil, ctx.Err()
		}
	}
	if err := engine.Fold(errs, func(i int) string { return fmt.Sprintf("pod %d", chosen[i].number) }); err != nil {
		e.leave(chosen)
		return nil, err
	}
	return chosen, nil
}

// leave notes that a cluster has no nodes in pods any more.
func (e *Engine) leave(pods []*pod) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range pods {
		p.clusters--
	}
}

// pod returns the pod with a number.
func (e *Engine) pod(number int) (*pod, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pods {
		if p.number == number && !p.isLost() {
			return p, nil
		}
	}
	return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Code: diagnostics.NodePodGone, Op: "start a node", Err: errors.New("its pod is gone")}}
}

var errNoPlace = errors.New("a node in a pod must belong to a cluster")

// Start implements engine.Engine.
func (e *Engine) Start(ctx context.Context, s engine.Spec) (engine.Node, error) {
	if s.Away == nil {
		return nil, errNoPlace
	}
	begin := time.Now()
	p, err := e.pod(s.Away.Pod)
	if err != nil {
		return nil, err
	}
	n, err := e.node(p, s.Log, "", s.Ended)
	if err != nil {
		return nil, err
	}
	control, err := openStream(p.mux, opening{Kind: kindNode, Node: n.id})
	if err != nil {
		n.finish(diagnostics.Exit{})
		return nil, p.gone("start a node", err)
	}
	hello := make(chan struct{})
	n.conn = wire.New(control, s.Handler)
	n.conn.Hear(process.Greeted(hello))
	go n.conn.Serve()
	if err := n.begin(ctx, methodStart, startRequest{n.id, engine.Elsewhere(s.Env), where{s.Away.Cluster, s.Away.Place}}); err != nil {
		n.conn.Close()
		return nil, p.gone("start a node", err)
	}
	if s.Spawned != nil {
		s.Spawned(n)
	}
	f := diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node"}
	select {
	case <-hello:
		return n, nil
	case <-n.done:
		f.Exit = &n.exit
	case <-ctx.Done():
		f.Err = ctx.Err()
		n.Kill()
	}
	f.Log, f.Elapsed = engine.LogTail(n), time.Since(begin)
	return nil, &engine.Error{Failure: f}
}

// Run implements engine.Engine. An executable on this machine is copied to the pod, and a bare name is looked up in the pod.
func (e *Engine) Run(ctx context.Context, c engine.Command) (engine.Node, error) {
	if c.Away == nil {
		return nil, errNoPlace
	}
	p, err := e.pod(c.Away.Pod)
	if err != nil {
		return nil, err
	}
	n, err := e.node(p, c.Log, c.Stderr, nil)
	if err != nil {
		return nil, err
	}
	r := runRequest{Process: n.id, Path: c.Path, Args: c.Args, Env: c.Env, Dir: c.Dir, Where: where{c.Away.Cluster, c.Away.Place}, Stderr: c.Stderr != "", InPod: c.Away.InPod}
	if filepath.IsAbs(c.Path) && !c.Away.InPod {
		if r.File, err = p.copy(ctx, c.Path); err != nil {
			n.finish(diagnostics.Exit{})
			return nil, p.gone("copy "+c.Path+" to a pod", err)
		}
	}
	if c.Away.Beside {
		r.Where = where{}
	}
	if err := n.begin(ctx, methodRun, r); err != nil {
		return nil, p.gone("start a program", err)
	}
	return n, nil
}

// node creates the test side of a process that is still to be started.
func (e *Engine) node(p *pod, log, stderr string, ended func(engine.Node)) (*node, error) {
	root, err := e.root()
	if err != nil {
		return nil, err
	}
	n := &node{pod: p, id: e.seq.Add(1), log: log, ended: ended, done: make(chan struct{})}
	if n.log == "" {
		n.log = filepath.Join(root, fmt.Sprintf("away-%d.log", n.id))
	}
	if err := os.MkdirAll(filepath.Dir(n.log), 0o700); err != nil {
		return nil, err
	}
	if n.file, err = os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
		return nil, err
	}
	if stderr != "" {
		if n.stderr, err = os.OpenFile(stderr, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
			n.file.Close()
			return nil, err
		}
	}
	n.logFrom = engine.LogSize(n.log)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.processes[n.id] = n
	return n, nil
}

// Prepare implements engine.Engine.
func (e *Engine) Prepare(ctx context.Context, d engine.Directory) error {
	if d.Away == nil {
		return errNoPlace
	}
	p, err := e.pod(d.Away.Pod)
	if err != nil {
		return err
	}
	e.mu.Lock()
	e.dirs[d.Path] = p
	e.mu.Unlock()
	entries, err := p.upload(ctx, d.Copy)
	if err != nil {
		return p.gone("copy files to a pod", err)
	}
	d.Away, d.Copy = nil, nil
	if _, err = call[nothing](ctx, p.control, methodPrepare, prepareRequest{d, entries}); err != nil {
		return p.gone("create a directory in a pod", err)
	}
	return nil
}

// Discard implements engine.Engine.
func (e *Engine) Discard(dir string) {
	e.mu.Lock()
	p := e.dirs[dir]
	delete(e.dirs, dir)
	e.mu.Unlock()
	if p != nil && !p.isLost() {
		ctx, cancel := context.WithTimeout(context.Background(), mux.Lost)
		defer cancel()
		call[nothing](ctx, p.control, methodDiscard, dir)
	}
}

// A node is a process in a pod. It implements engine.Node.
type node struct {
	pod     *pod
	id      uint64
	conn    *wire.Conn // nil if it runs a command
	log     string
	logFrom int64
	file    *os.File
	stderr  *os.File          // nil if standard error goes to file
	ended   func(engine.Node) // may be nil
	once    sync.Once
	done    chan struct{}
	exit    diagnostics.Exit // guarded by pod.mu; set before ended is called
}

// begin asks the pod to start the process.
func (n *node) begin(ctx context.Context, method string, request any) error {
	_, err := call[nothing](ctx, n.pod.control, method, request)
	if err != nil {
		if ctx.Err() != nil { // the process may have started, with only the reply still on its way
			n.act("kill")
		}
		n.finish(diagnostics.Exit{})
	}
	return err
}

func (n *node) finish(exit diagnostics.Exit) {
	n.once.Do(func() {
		n.pod.mu.Lock()
		delete(n.pod.processes, n.id)
		n.exit = exit
		n.pod.mu.Unlock()
		n.file.Close()
		n.stderr.Close()
		if n.ended != nil {
			n.ended(n)
		}
		close(n.done)
	})
}

// PID returns 0, because the PID in the pod means nothing on this machine.
func (n *node) PID() int              { return 0 }
func (n *node) Conn() *wire.Conn      { return n.conn }
func (n *node) LogFile() string       { return n.log }
func (n *node) LogFrom() int64        { return n.logFrom }
func (n *node) Done() <-chan struct{} { return n.done }

func (n *node) Exit() diagnostics.Exit {
	n.pod.mu.Lock()
	defer n.pod.mu.Unlock()
	return n.exit
}

func (n *node) act(what string) error {
	if !engine.Alive(n) {
		return os.ErrProcessDone
	}
	ctx, cancel := context.WithTimeout(context.Background(), mux.Lost)
	defer cancel()
	over, err := call[bool](ctx, n.pod.control, methodAct, actRequest{n.id, what})
	if over || errors.Is(err, wire.ErrClosed) { // the exit will be reported in a moment
		return os.ErrProcessDone
	}
	return err
}

func (n *node) Kill() error {
	if err := n.act("kill"); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-n.done
	return nil
}

func (n *node) Pause() error                  { return n.act("pause") }
func (n *node) Resume() error                 { return n.act("resume") }
func (n *node) Interrupt(signal string) error { return n.act(signal) }

// dialer returns a function that dials the addresses that nodes in one pod bind.
func dialer(m *mesh, pod int) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, _, addr string) (net.Conn, error) { return m.dial(ctx, pod, addr) }
}
