package external

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Engine is the test side of an engine's program, which is started when it is needed. It is
// safe for concurrent use.
type Engine struct {
	name string
	root func() (string, error)
	says atomic.Uint64

	opening context.Context // ends when the engine is closed, which cancels the start of the program
	giveUp  context.CancelFunc
	answer  time.Duration // how long the program may take to answer: openTime

	mu       sync.Mutex
	source   Source
	opened   *opened
	served   bool // a program has run, which may have been killed and left containers behind
	closed   bool
	tellings map[uint64]func(string)
}

// An opened is an engine whose program has been started. Its fields are set when ready is closed.
type opened struct {
	ready chan struct{}
	err   error
	*connection
}

// New returns the engine with a name, such as "docker". Nothing is started before it is needed. root is the directory of the run.
func New(name string, root func() (string, error)) *Engine {
	e := &Engine{name: name, root: root, answer: openTime, tellings: make(map[uint64]func(string))}
	e.opening, e.giveUp = context.WithCancel(context.Background())
	return e
}

// Root implements engine.Engine.
func (e *Engine) Root() (string, error) { return e.root() }

// Guard implements engine.Engine: the program guards its containers.
func (e *Engine) Guard() {}

// Sweep implements engine.Engine: no process can escape from a container.
func (e *Engine) Sweep([]engine.Node) []string { return nil }

// Start implements engine.Engine. It always fails: the test binary cannot run in a container.
func (e *Engine) Start(context.Context, engine.Spec) (engine.Node, error) {
	return nil, failed("start a node", &Problem{Code: diagnostics.EnginePlatform, Text: "the test binary cannot run in a container of " + e.name})
}

// From sets where the engine's program comes from. It has no effect on a program that has already started.
func (e *Engine) From(s Source) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.source = s
}

// open returns the connection to the program, which it starts if there is none.
func (e *Engine) open(ctx context.Context) (*connection, error) {
	e.mu.Lock()
	o := e.opened
	switch {
	case e.closed:
		e.mu.Unlock()
		return nil, errors.New("the engine " + e.name + " has been closed")
	case o == nil:
		o = &opened{ready: make(chan struct{})}
		e.opened = o
		source := e.source
		go func() {
			defer close(o.ready)
			if o.connection, o.err = e.connect(e.opening, source); o.err != nil {
				e.forget(o) // the next call tries again
				return
			}
			e.mu.Lock()
			e.served = true
			e.mu.Unlock()
			go e.watch(o)
		}()
	}
	e.mu.Unlock()
	select {
	case <-o.ready:
		return o.connection, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (e *Engine) forget(o *opened) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.opened != o {
		return false
	}
	e.opened = nil
	return !e.closed
}

// watch waits for the program to exit. If the program was killed, watch starts a new one, which removes the leftover containers
// when it starts.
func (e *Engine) watch(o *opened) {
	<-o.conn.Done()
	<-o.exited
	if e.forget(o) {
		ctx, cancel := context.WithTimeout(context.Background(), openTime)
		defer cancel()
		e.open(ctx)
	}
	o.lose()
}

// Image returns an image, which is pulled if it is missing. say receives progress messages; it may be nil. The error is an
// *engine.Error, unless ctx ended.
func (e *Engine) Image(ctx context.Context, name string, say func(string)) (Image, error) {
	c, err := e.open(ctx)
	if err != nil {
		return Image{}, err
	}
	number, done := e.listen(say)
	defer done()
	return call[Image](ctx, c.conn, methodImage, "get the image "+name, ImageRequest{name, number})
}

// listen passes the program's progress messages with the returned number to say, until done is called.
func (e *Engine) listen(say func(string)) (number uint64, done func()) {
	if say == nil {
		return 0, func() {}
	}
	number = e.says.Add(1)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.tellings[number] = say
	return number, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.tellings, number)
	}
}

func (e *Engine) say(s Saying) {
	e.mu.Lock()
	say := e.tellings[s.Say]
	e.mu.Unlock()
	if say != nil {
		say(s.Text)
	}
}

// Join creates the network of a cluster, with addresses for its containers.
func (e *Engine) Join(ctx context.Context, nodes int) (Network, error) {
	return request[Network](ctx, e, methodJoin, "make a network for containers", JoinRequest{nodes})
}

// Leave ends a Network.
func (e *Engine) Leave(n Network) {
	e.quietly(func(ctx context.Context, c *connection) error {
		_, err := call[nothing](ctx, c.conn, methodLeave, "leave a network", LeaveRequest{n.Nodes})
		return err
	})
}

// Prepare implements engine.Engine.
func (e *Engine) Prepare(ctx context.Context, d engine.Directory) error {
	op := "create the volumes of a container"
	if d.Keep {
		op = "add files to a container"
	}
	_, err := request[nothing](ctx, e, methodPrepare, op, Directory{d.Path, d.Image, d.Files, d.Copy, d.Owner, d.Keep})
	return err
}

// Discard implements engine.Engine.
func (e *Engine) Discard(dir string) {
	e.quietly(func(ctx context.Context, c *connection) error {
		_, err := call[nothing](ctx, c.conn, methodDiscard, "remove a container", DiscardRequest{dir})
		return err
	})
}

// quietly runs act and ignores its error. It is for requests that can fail only if the program is gone, or is about to remove
// everything.
func (e *Engine) quietly(act func(context.Context, *connection) error) {
	e.mu.Lock()
	o := e.opened
	e.mu.Unlock()
	if o == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), actTime)
	defer cancel()
	if c, err := e.open(ctx); err == nil {
		act(ctx, c)
	}
}

// Run implements engine.Engine.
func (e *Engine) Run(ctx context.Context, c engine.Command) (engine.Node, error) {
	conn, err := e.open(ctx)
	if err != nil {
		return nil, err
	}
	r := Command{
		Dir: c.Dir, Image: c.Container.Image, Path: c.Path, Args: c.Args, Env: c.Env, User: c.Container.User, Log: c.Log, Beside: c.Container.Beside,
		Probe: c.Container.Probe, Stderr: c.Stderr, Memory: c.Container.Memory, CPUs: c.Container.CPUs,
	}
	if c.Container.Addr.IsValid() {
		r.Addr = c.Container.Addr.String()
	}
	if err := os.MkdirAll(filepath.Dir(c.Log), 0o700); err != nil {
		return nil, failed("create a directory for logs", problem(err))
	}
	from := engine.LogSize(c.Log)
	s, err := call[Started](ctx, conn.conn, methodRun, "start a container", r)
	if err != nil {
		return nil, err
	}
	n := conn.process(s.Process)
	conn.mu.Lock()
	defer conn.mu.Unlock()
	n.started(r, s.PID, from)
	return n, nil
}

// Close removes all resources of the run, and stops the program.
func (e *Engine) Close() error {
	e.mu.Lock()
	e.closed = true
	o, source, served := e.opened, e.source, e.served
	e.mu.Unlock()
	e.giveUp()
	if o != nil {
		<-o.ready
	}
	switch {
	case o != nil && o.err == nil:
		if left, err := o.remove(); !left {
			return err
		}
	case !served:
		return nil
	}
	// The program was killed, so start another one to remove the leftovers.
	again, err := e.connect(context.Background(), source)
	if err != nil {
		return err
	}
	again.conn.Close()
	select {
	case <-again.exited:
	case <-time.After(actTime): // it continues on its own
	}
	return nil
}

// remove asks the program to remove all resources and exit. left reports that resources may remain, because the program was
// killed.
func (o *opened) remove() (left bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), actTime)
	defer cancel()
	_, err = call[nothing](ctx, o.conn, methodClose, "remove the containers of the run", nothing{})
	o.conn.Close()
	if err == nil {
		return false, nil // it may still be waiting for its daemon, which the test need not do
	}
	select {
	case <-o.exited:
		return true, err
	case <-ctx.Done(): // it is still removing resources, and continues on its own
		return false, err
	}
}

const (
	openTime = 30 * time.Second
	// actTime is the timeout for requests that an engine usually completes at once.
	actTime = 30 * time.Second
)

// A node is a process in a container, or several, depending on its image.
type node struct {
	conn    *connection
	id      uint64
	pid     int
	log     string
	logFrom int64
	limited bool // it is the main process of a container with a memory limit
	done    chan struct{}
	exit    diagnostics.Exit // set before done is closed
}

func (n *node) PID() int              { return n.pid }
func (n *node) Conn() *wire.Conn      { return nil }
func (n *node) LogFile() string       { return n.log }
func (n *node) LogFrom() int64        { return n.logFrom }
func (n *node) Done() <-chan struct{} { return n.done }

func (n *node) Exit() diagnostics.Exit {
	select {
	case <-n.done:
		return n.exit
	default:
		return diagnostics.Exit{}
	}
}

func (n *node) act(act string) error {
	ctx, cancel := context.WithTimeout(context.Background(), actTime)
	defer cancel()
	a, err := call[Acted](ctx, n.conn.conn, methodAct, act+" a container", ActRequest{n.id, act})
	if err == nil && a.Ended {
		return os.ErrProcessDone
	}
	if err != nil && !engine.Alive(n) {
		return os.ErrProcessDone
	}
	if e, ok := errors.AsType[*engine.Error](err); ok && e.Code == "" {
		return e.Err // no diagnosis would add anything to the daemon's message
	}
	return err
}

func (n *node) Kill() error {
	if err := n.act("kill"); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill a container: %w", err)
	}
	select {
	case <-n.done:
		return nil
	case <-time.After(actTime):
		return fmt.Errorf("kill a container: the engine has not reported its exit within %v", actTime)
	}
}

func (n *node) Pause() error                  { return n.act("pause") }
func (n *node) Resume() error                 { return n.act("resume") }
func (n *node) Interrupt(signal string) error { return n.act(signal) }

// request sends a request to the program, which it starts if there is none.
func request[Out, In any](ctx context.Context, e *Engine, method, op string, in In) (out Out, err error) {
	c, err := e.open(ctx)
	if err != nil {
		return out, err
	}
	return call[Out](ctx, c.conn, method, op, in)
}
