package podnode

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/mux"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// EnvAgent makes this binary an agent. Its value is the directory for everything that the agent writes.
const EnvAgent = "DIST_AGENT"

// EnvAddr holds the address of an agent's pod.
const EnvAddr = "DIST_POD_IP"

// Packages initialise after those they import, so this runs before the code of any package that imports this package.
func init() {
	dir, ok := os.LookupEnv(EnvAgent)
	if !ok || !filepath.IsAbs(dir) {
		return
	}
	os.Unsetenv(EnvAgent)
	if err := serve(stdio{os.Stdin, os.Stdout}, dir); err != nil && !errors.Is(err, io.EOF) {
		fmt.Fprintf(os.Stderr, "dist: the agent ends: %v\n", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// stdio is the stream of an agent.
type stdio struct {
	io.ReadCloser
	io.Writer
}

// An agent runs in a pod, and starts nodes for a remote test process.
type agent struct {
	dir     string
	engine  *process.Engine
	mux     *mux.Mux
	control *wire.Conn
	secret  string // other agents have to present it

	mu        sync.Mutex
	processes map[uint64]*child
	meshes    map[string]*mesh
	files     map[string]*copied // by hash
	offers    map[int]bool       // the ports of the test's machine that are forwarded from this pod
}

// A child is a process that the agent has started, or is about to.
type child struct {
	conn  chan net.Conn // the node's control channel to the test process
	where where
	node  engine.Node // nil until it has been started
}

// A copied is a file that the test process sends. It has arrived when done is closed.
type copied struct {
	done chan struct{}
	err  error // once done is closed
	once sync.Once
	path string
}

// serve serves the test process until the stream ends. All processes of the pod exit with this process.
func serve(stream io.ReadWriteCloser, dir string) error {
	for _, sub := range []string{"tmp", "files"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o700); err != nil {
			return err
		}
	}
	if err := os.Chdir(dir); err != nil {
		return err
	}
	// The pod has no home, and may have no other directory that can be written.
	os.Setenv("HOME", dir)
	os.Setenv("TMPDIR", filepath.Join(dir, "tmp"))
	if _, err := io.WriteString(stream, present); err != nil {
		return err
	}
	stream, err := encrypted(stream)
	if err != nil {
		return err
	}
	a := &agent{
		dir: dir, engine: process.New(),
		processes: make(map[uint64]*child), meshes: make(map[string]*mesh), files: make(map[string]*copied), offers: make(map[int]bool),
	}
	defer a.end()
	a.mux = mux.New(stream, 2, func(s net.Conn) { a.accept(s, true) })
	go a.mux.Watch()
	return a.mux.Serve()
}

// end kills all nodes, and removes the files that the agent has written.
func (a *agent) end() {
	a.mu.Lock()
	var wg sync.WaitGroup
	for _, c := range a.processes {
		if c.node != nil {
			wg.Go(func() { c.node.Kill() })
		}
	}
	a.mu.Unlock()
	wg.Wait()
	a.engine.Close()
}

// accept serves one stream: from the test process, or from another agent.
func (a *agent) accept(s net.Conn, test bool) {
	var o opening
	s.SetReadDeadline(time.Now().Add(mux.Lost))
	err := wire.Greeted(s, &o)
	s.SetReadDeadline(time.Time{})
	switch {
	case err != nil:
	case o.Kind == kindDial || o.Kind == kindDatagrams:
		if m := a.mesh(o.Cluster); m != nil && (test || a.secret != "" && subtle.ConstantTimeCompare([]byte(o.Secret), []byte(a.secret)) == 1) {
			m.accept(s, o)
			return
		}
	case !test:
	case o.Kind == kindControl:
		a.control = wire.New(s, a.handle)
		a.control.Serve()
	case o.Kind == kindNode:
		a.expect(o.Node).conn <- s
		return
	case o.Kind == kindFile && o.File != nil:
		a.receive(s, *o.File)
	}
	s.Close()
}

func (a *agent) mesh(cluster string) *mesh {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.meshes[cluster]
}

// expect returns the child with an ID, and creates the entry if the process has not been started yet.
func (a *agent) expect(id uint64) *child {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.processes[id]
	if c == nil {
		c = &child{conn: make(chan net.Conn, 1)}
		a.processes[id] = c
	}
	return c
}

func (a *agent) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	switch method {
	case methodHello:
		return handle(ctx, body, a.hello)
	case methodPrepare:
		return handle(ctx, body, a.prepare)
	case methodRead, methodWrite:
		return handle(ctx, body, func(ctx context.Context, r fileRequest) ([]byte, error) {
			if method == methodRead {
				return a.engine.ReadFile(ctx, engine.Directory{Path: r.Dir}, r.Name)
			}
			return nil, a.engine.WriteFile(ctx, engine.Directory{Path: r.Dir}, r.Name, r.Data, r.Perm)
		})
	case methodDiscard:
		return handle(ctx, body, func(_ context.Context, dir string) (nothing, error) {
			a.engine.Discard(dir)
			return nothing{}, nil
		})
	case methodStart:
		return handle(ctx, body, a.start)
	case methodRun:
		return handle(ctx, body, a.run)
	case methodAct:
		return handle(ctx, body, a.act)
	case methodJoin:
		return handle(ctx, body, a.join)
	case methodLeave:
		return handle(ctx, body, a.leave)
	case methodBound:
		return handle(ctx, body, func(_ context.Context, cluster string) (bool, error) {
			m := a.mesh(cluster)
			return m != nil && m.links.Receives(m.isForwarder), nil
		})
	case methodFaults:
		return handle(ctx, body, func(_ context.Context, r faultsRequest) (faultsAnswer, error) {
			m := a.mesh(r.Cluster)
			if m == nil {
				return faultsAnswer{}, fmt.Errorf("cluster %s is not known here", r.Cluster)
			}
			return m.faults(r)
		})
	}
	return nil, fmt.Errorf("the pod's agent does not support the request %q", method)
}

// hello starts listening for other agents, and returns the address at which they reach this agent.
func (a *agent) hello(_ context.Context, h hello) (hello, error) {
	l, err := net.Listen("tcp", ":0")
	if err != nil {
		return hello{}, err
	}
	a.secret = h.Secret
	a.engine.SetArgs(h.Args)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go a.accept(c, false)
		}
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return hello{Addr: net.JoinHostPort(os.Getenv(EnvAddr), port)}, nil
}

// environment returns the environment of a node: env, with the pod's values of engine.PlaceVariables as defaults. The last value
// of a variable counts.
func environment(env []string) []string {
	var places []string
	for _, name := range engine.PlaceVariables {
		if value, ok := os.LookupEnv(name); ok {
			places = append(places, name+"="+value)
		}
	}
	return append(places, env...)
}

func (a *agent) start(ctx context.Context, r startRequest) (nothing, error) {
	c := a.expect(r.Process)
	var test net.Conn
	select {
	case test = <-c.conn:
	case <-ctx.Done():
		return nothing{}, ctx.Err()
	}
	return a.begin(r.Process, c, r.Where, "", func() (engine.Node, error) {
		return a.engine.Start(ctx, engine.Spec{Env: environment(r.Env), Channel: func(node net.Conn) { go mux.Join(test, node) }})
	})
}

func (a *agent) run(ctx context.Context, r runRequest) (nothing, error) {
	command := engine.Command{Path: r.Path, Args: r.Args, Env: environment(r.Env), Dir: r.Dir}
	var err error
	if r.File != nil {
		if command.Path, err = a.received(ctx, r.File.Hash); err != nil {
			return nothing{}, fmt.Errorf("copy %s to a pod: %w", r.Path, err)
		}
	} else {
		if filepath.Base(r.Path) != r.Path && !filepath.IsAbs(r.Path) {
			command.Path = filepath.Join(r.Dir, r.Path)
		}
		if command.Path, err = exec.LookPath(command.Path); err != nil && r.InPod {
			return nothing{}, err // a test has named the command, so a diagnosis, which is about the configuration, does not fit
		} else if err != nil {
			return nothing{}, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Op: "start " + r.Path + " in a pod", Path: r.Path, Err: err}}
		}
	}
	if r.Stderr {
		command.Stderr = filepath.Join(a.dir, fmt.Sprintf("%d.stderr", r.Process))
	}
	if err := os.MkdirAll(r.Dir, 0o700); err != nil {
		return nothing{}, err
	}
	return a.begin(r.Process, a.expect(r.Process), r.Where, command.Stderr, func() (engine.Node, error) {
		n, err := a.engine.Run(ctx, command)
		if err == nil && ctx.Err() != nil { // the caller has stopped waiting for the process, and would never kill it
			n.Kill()
			return nil, ctx.Err()
		}
		return n, err
	})
}

// begin starts a process and reports its output and its exit. stderr is as in engine.Command.
func (a *agent) begin(id uint64, c *child, at where, stderr string, start func() (engine.Node, error)) (nothing, error) {
	n, err := start()
	a.mu.Lock()
	if err != nil {
		delete(a.processes, id)
		a.mu.Unlock()
		return nothing{}, err
	}
	c.where, c.node = at, n
	a.mu.Unlock()
	go func() {
		var wg sync.WaitGroup
		if stderr != "" {
			defer os.Remove(stderr)
			wg.Go(func() { a.listen(said{Process: id, Stderr: true}, n, stderr, true) })
		}
		a.listen(said{Process: id}, n, n.LogFile(), stderr != "")
		wg.Wait()
		a.mu.Lock()
		delete(a.processes, id)
		a.mu.Unlock()
		a.tell(methodEnded, ended{id, n.Exit()})
		os.Remove(n.LogFile())
	}()
	return nothing{}, nil
}

// The shortest and the longest pause between two reads of a log. The pause is shortest just after new output.
const (
	minPause = 2 * time.Millisecond
	maxPause = 50 * time.Millisecond
)

// listen forwards what a process prints to a file, until the process has exited and all its output is forwarded. If limited is
// set, listen kills a process that prints too much, and forwards just enough to show that the limit was exceeded: the process
// prints faster than the test side receives.
func (a *agent) listen(s said, n engine.Node, file string, limited bool) {
	f, err := os.Open(file)
	if err != nil {
		<-n.Done()
		return
	}
	defer f.Close()
	var r io.Reader = f
	if limited {
		r = io.LimitReader(f, nodefiles.MaxSize+1)
	}
	buf := make([]byte, 64<<10)
	for pause := minPause; ; {
		over := !engine.Alive(n) // checked before reading, so that all output before the exit is read
		for {
			if limited && engine.Alive(n) && engine.LogSize(file) > nodefiles.MaxSize {
				n.Kill()
			}
			size, _ := r.Read(buf)
			if size == 0 {
				break
			}
			pause, s.Text = minPause, buf[:size]
			a.tell(methodSaid, s)
		}
		if over {
			return
		}
		select {
		case <-n.Done():
		case <-time.After(pause):
			pause = min(2*pause, maxPause)
		}
	}
}

func (a *agent) tell(method string, v any) {
	wire.Ask[nothing](context.Background(), a.control, method, v)
}

func (a *agent) act(_ context.Context, r actRequest) (over bool, err error) {
	var n engine.Node
	a.mu.Lock()
	if c := a.processes[r.Process]; c != nil {
		n = c.node
	}
	a.mu.Unlock()
	if n == nil {
		return true, nil
	}
	switch r.Act {
	case "kill":
		err = n.Kill()
	case "pause":
		err = n.Pause()
	case "resume":
		err = n.Resume()
	default:
		err = n.Interrupt(r.Act)
	}
	if errors.Is(err, os.ErrProcessDone) {
		return true, nil
	}
	return false, err
}

func (a *agent) file(hash string) *copied {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.files[hash]
	if f == nil {
		f = &copied{done: make(chan struct{}), path: filepath.Join(a.dir, "files", filepath.Base(hash))}
		a.files[hash] = f
	}
	return f
}

// received waits until a file has arrived, and returns its path.
func (a *agent) received(ctx context.Context, hash string) (string, error) {
	f := a.file(hash)
	select {
	case <-f.done:
		return f.path, f.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// receive writes a file that nodes are going to run, or to get a copy of.
func (a *agent) receive(s io.Reader, f file) {
	c := a.file(f.Hash)
	c.once.Do(func() {
		defer close(c.done)
		to, err := os.OpenFile(c.path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o700)
		if err == nil {
			_, err = io.CopyN(to, s, f.Size)
			err = errors.Join(err, to.Close())
		}
		c.err = err
	})
}

func (a *agent) join(_ context.Context, w membership) (nothing, error) {
	for _, port := range w.HostPorts {
		if err := a.offer(port); err != nil {
			return nothing{}, fmt.Errorf("offer port %d of the test's machine: %w", port, err)
		}
	}
	m, err := newMesh(w, a.open, a.pids(w.Cluster, len(w.Nodes)))
	if err != nil {
		return nothing{}, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.meshes[w.Cluster] = m
	return nothing{}, nil
}

// offer lets nodes reach a port of the test's machine at 127.0.0.1, as long as some cluster is allowed to reach it. The listener
// is shared: several clusters have nodes in this pod at a time, and a port can have only one listener.
func (a *agent) offer(port int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.offers[port] {
		return nil
	}
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return err
	}
	a.offers[port] = true
	go mux.Forward(l, func(netip.AddrPort) (net.Conn, error) {
		for _, m := range a.joined() {
			if m.mayReach(l.Addr().String()) {
				return m.dial(m.ctx, 0, l.Addr().String())
			}
		}
		return nil, syscall.ECONNREFUSED
	})
	return nil
}

func (a *agent) joined() []*mesh {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Values(a.meshes))
}

func (a *agent) leave(_ context.Context, cluster string) (nothing, error) {
	a.mu.Lock()
	m := a.meshes[cluster]
	delete(a.meshes, cluster)
	a.mu.Unlock()
	if m != nil {
		m.close()
	}
	return nothing{}, nil
}

// pids returns a function that lists the process IDs of a cluster's nodes, by node index.
func (a *agent) pids(cluster string, size int) func() []int {
	return func() []int {
		pids := make([]int, size)
		a.mu.Lock()
		defer a.mu.Unlock()
		for _, c := range a.processes {
			if c.where.Cluster == cluster && c.node != nil && engine.Alive(c.node) && c.where.Place < size {
				pids[c.where.Place] = c.node.PID()
			}
		}
		return pids
	}
}

// open opens a stream to another agent, or to the test process if addr is "".
func (a *agent) open(ctx context.Context, addr string, o opening) (net.Conn, error) {
	if addr == "" {
		return openStream(a.mux, o)
	}
	o.Secret = a.secret
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if err := wire.Greet(c, o); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}
