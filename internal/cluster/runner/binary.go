package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/embedded"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Channel is the test's end of a node's control channel.
type Channel struct {
	Handler func() wire.Handler        // returns the handler for a new process
	Pending func() []dump.Pending      // returns the calls that have not returned
	Serves  func() bool                // reports whether the node has services
	Retire  func(context.Context) bool // reports whether the node has services, whose errors are ignored from now on
}

// A Binary runs the test binary as a node.
type Binary struct {
	*features
	node      Node
	identity  func() nodeproto.Identity // with the addresses and the test of that moment
	view      func() config.View        // for the templates in env
	env       []string                  // what the test has added; only commands use it
	unready   atomic.Bool               // nobody has waited for the services of its process
	channel   Channel
	isAborted bool // its log explains why its cluster did not start

	instrumented *program.Executable // nil: the node runs the executable of this process

	mu       sync.Mutex
	served   []string // the last tests that have had the current process, and left it clean
	problems []lease.Problem
}

// NewBinary returns the runner of a node. instrumented, if not nil, is the build of the test binary that it runs.
func NewBinary(n Node, instrumented *program.Executable, identity func() nodeproto.Identity, view func() config.View, c Channel) *Binary {
	r := &Binary{node: n, identity: identity, view: view, channel: c, instrumented: instrumented}
	r.features = newFeatures(&r.node, n.Host.OwnAssertions)
	return r
}

// Traits implements [Runner].
func (r *Binary) Traits() supervisor.Traits {
	t := supervisor.Traits{Debugged: r.debugger.isWanted()}
	if r.node.Request.Binary.CoverDir != "" {
		t.KillStatus = nodeproto.ExitKilled
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.served != nil { // one of them may have caused its exit, because a clean process can still have a timer
		t.History = []string{"the node had served earlier tests: " + strings.Join(r.served, ", ")}
	}
	return t
}

// Start implements [Runner].
func (r *Binary) Start(ctx context.Context, l supervisor.Launch) (s supervisor.Started, err error) {
	site, isEmbedded := &r.node.Site, r.node.Group.Embedded
	added, err := r.expand(r.env)
	if err != nil {
		return s, err
	}
	r.unready.Store(l.NoWait)
	r.mu.Lock()
	r.served = nil
	r.mu.Unlock()
	up := &startup{env: slices.Concat(site.Env(r.node.Request.Binary.Env()), added)}
	if r.instrumented != nil && !isEmbedded {
		up.executable, up.options.Binary = r.instrumented, r.instrumented.Path
	}
	if err := r.prepare(ctx, up); err != nil {
		return s, err
	}
	up.options.Trace = site.PrepareLinks()
	spec := engine.Spec{
		Env: up.env, Launch: up.options, Log: l.Log, Handler: r.channel.Handler(),
		Host: site.Namespace, Disk: r.node.Disk, Away: site.Pod, Embedded: isEmbedded,
		Spawned: func(p engine.Node) {
			s.Node = p
			l.Spawned(p)
		},
	}
	e := site.Engine
	if isEmbedded && !simulated.On {
		e = embedded.Engine{Engine: e}
	}

	limited, cancel := context.WithTimeout(ctx, r.node.Group.Start)
	defer cancel()
	s.Began = time.Now()
	p, err := e.Start(limited, spec)
	s.Took = time.Since(s.Began)
	if up.end(s.Node); err != nil {
		return s, err
	}
	if s.Node == nil { // the engine does not call Spawned
		spec.Spawned(p)
	}
	if err = r.assign(ctx, p, l.Incarnation); err != nil {
		p.Kill()
	}
	return s, err
}

// assign tells a process that is ready which node it is, and of which test.
func (r *Binary) assign(ctx context.Context, p engine.Node, incarnation int) error {
	id := r.identity()
	id.Incarnation, id.Debug = incarnation, r.debugger.isWanted()
	body, err := wire.Marshal(id)
	if err == nil {
		err = p.Conn().TellFirst(ctx, nodeproto.MethodAssign, body) // it reads the message together with the test's first call
	}
	if err == nil && id.Debug { // the node allows debuggers to attach once it has read its identity
		_, err = p.Conn().Call(ctx, nodeproto.MethodPing, nil)
	}
	if err == nil && r.node.Site.Pod == nil && !r.node.Group.Embedded {
		err = followTests(ctx, p)
	}
	if err == nil {
		return nil
	}
	f := diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node", Err: err}
	if errors.Is(err, wire.ErrClosed) {
		<-p.Done()
		f.Exit = new(p.Exit())
	}
	engine.BlameChannel(p, &f)
	f.Log = engine.LogTail(p)
	return &engine.Error{Failure: f}
}

// followTests moves a node to the working directory of the tests, if they have changed it.
func followTests(ctx context.Context, n engine.Node) error {
	move := workdir.OfTests()
	if move == (workdir.Move{}) {
		return nil
	}
	body, err := wire.Marshal(move)
	if err == nil {
		_, err = n.Conn().Call(ctx, nodeproto.MethodChdir, body)
	}
	return err
}

// Probe implements [Runner].
func (r *Binary) Probe(ctx context.Context, p *supervisor.Process) error {
	if !r.unready.Load() || !r.channel.Serves() {
		_, err := p.Node.Conn().Call(ctx, nodeproto.MethodPing, nil)
		return err
	}
	if _, err := p.Node.Conn().Call(ctx, nodeproto.MethodReady, nil); err != nil {
		return fmt.Errorf("its served function is not listening yet: %w", err)
	}
	r.unready.Store(false)
	return nil
}

// Exiting implements [Runner]. It returns false, because the control channel reveals an exit early enough.
func (r *Binary) Exiting(context.Context, *supervisor.Process) bool { return false }

// exitTimeout is how long it may take to observe an exit. The delay may be in this process, which may be slow or have been
// suspended.
const exitTimeout = 2 * time.Second

// Kill implements [Runner]. A killed process writes no coverage data, so a process that collects coverage is first asked to
// call os.Exit. To other processes, this looks like a kill a few milliseconds later.
func (r *Binary) Kill(p *supervisor.Process) error {
	r.debugger.close() // a killed process is gone only when its debugger has noticed
	if r.node.Request.Binary.CoverDir != "" && !p.Paused() {
		ctx, cancel := context.WithTimeout(context.Background(), exitTimeout)
		defer cancel()
		if _, err := p.Node.Conn().Call(ctx, nodeproto.MethodExit, nil); err != nil {
			select {
			case <-p.Node.Done():
			case <-ctx.Done():
			}
		}
	}
	return p.Node.Kill()
}

// Stop implements [Runner]. With discard, a process that does not stop is diagnosed as hung.
func (r *Binary) Stop(ctx context.Context, p *supervisor.Process, discard bool) (s supervisor.Shutdown, err error) {
	defer r.stopping()()
	if p.Paused() {
		p.Resume()
	}
	var grace []byte
	if !discard {
		limit := r.node.Request.Binary.Stop
		if deadline, ok := ctx.Deadline(); ok {
			limit = min(limit, time.Until(deadline))
		}
		grace = []byte((limit / 2).String())
	}
	retired := r.channel.Retire(ctx)
	_, unanswered := r.runCleanups(ctx, p, nodeproto.MethodStop, grace)
	if unanswered == nil {
		p.Node.Conn().Close() // until then, a node with running calls waits for them
	}
	select {
	case <-p.Node.Done():
		return supervisor.Shutdown{Unanswered: unanswered != nil && ctx.Err() == nil, Served: retired}, nil
	case <-ctx.Done():
	}
	r.debugger.close()
	select {
	case <-p.Node.Done():
		return s, nil
	case <-time.After(exitTimeout):
	}
	if err = overdue(ctx); discard {
		r.reportHang(p, err)
	}
	p.Node.Kill()
	return supervisor.Shutdown{Forced: true, Interrupted: true}, err
}

// runCleanups ends the lease on the node, with MethodStop or MethodReset, and reports the cleanups that panic.
func (r *Binary) runCleanups(ctx context.Context, p *supervisor.Process, method string, request []byte) (end nodeproto.EndReport, err error) {
	body, err := p.Node.Conn().Call(ctx, method, request)
	if err == nil {
		end, err = wire.Unmarshal[nodeproto.EndReport](body)
	}
	for _, text := range end.Errors {
		r.report(diagnostics.Failure{
			Code: diagnostics.NodePanic, Op: r.ending(), Err: errors.New(text), Log: engine.Tail(p.Node.LogFile(), engine.LogLines),
		}, lease.Problem{Fails: true})
	}
	return end, err
}

func (r *Binary) ending() string { return "end " + r.node.Name + " after " + r.identity().Test }

// report completes a problem with the diagnosis of f, and keeps it for the end of the lease.
func (r *Binary) report(f diagnostics.Failure, p lease.Problem) {
	f.Phase, f.Node = diagnostics.PhaseStop, r.node.Name
	p.Node, p.Diagnosis = r.node.Name, diagnostics.Diagnose(f)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems = append(r.problems, p)
}

// reportHang reports what a hung process is doing, before it is killed.
func (r *Binary) reportHang(p *supervisor.Process, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), dump.QuitTime)
	defer cancel()
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseStop, Code: diagnostics.NodeHung, Op: r.ending(), Err: fmt.Errorf("stop %s: %w", r.node.Name, err),
		PID: p.Node.PID(), Limit: r.node.Request.Binary.Stop,
	}
	diagnostics.Gather(context.Background(), &f)
	d := control.Inspect(ctx, r.node.Name, p, dump.QuitTime)
	f.Details, f.Log = d.Lines(), engine.LogTail(p.Node)
	if stuck := d.Stuck(); len(stuck) > 0 {
		f.Doing = stuck[0].String()
	}
	r.report(f, lease.Problem{Fails: true, Stacks: d.Stacks})
}

// EndLease implements [Runner]. The process exits.
func (r *Binary) EndLease(ctx context.Context, s *supervisor.Supervisor) lease.Report {
	s.Do(func(c *supervisor.Control) error {
		c.Discard(ctx, "stopped: its lease has ended")
		c.Close()
		return nil
	})
	return lease.Report{Problems: r.takeProblems()}
}

// EndTurn implements [Runner]. The cleanups of the test's calls run, and the services go on.
func (r *Binary) EndTurn(ctx context.Context, s *supervisor.Supervisor) lease.Report {
	if p := s.Current(); p.Running() {
		if _, err := r.runCleanups(ctx, p, nodeproto.MethodEndTurn, nil); err != nil && ctx.Err() != nil {
			r.reportHang(p, err)
			p.Node.Kill()
		}
	}
	return lease.Report{Problems: r.takeProblems()}
}

// takeProblems returns and clears the problems that have been reported.
func (r *Binary) takeProblems() (problems []lease.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	problems, r.problems = r.problems, nil
	return problems
}

// Abort implements [Runner]. No function has run, so there is nothing to clean up.
func (r *Binary) Abort(_ context.Context, c *supervisor.Control) {
	r.isAborted = true
	c.Kill("killed: its cluster did not start")
	c.Close()
}

// Remove implements [Runner]. The node's directory is removed with the cluster's directory.
func (r *Binary) Remove(log string) {
	if r.close(); !r.isAborted {
		os.Remove(log)
	}
}

// Workspace implements [Runner].
func (r *Binary) Workspace(context.Context, *supervisor.Supervisor) (engine.Engine, program.Spec, error) {
	n := &r.node
	env := slices.Clip(n.Site.Env(n.Request.Binary.Env()))
	return n.Site.Engine, program.Spec{
		Program: new(config.Program), View: config.View{Nodes: []config.NodeView{{Name: n.Name, Dir: n.Dir}}},
		Env: append(env, nodeproto.NoProxy(env, new(r.identity()))...), Host: n.Site.Namespace, Away: n.Site.Pod,
	}, nil
}

// Wipe implements [Runner].
func (r *Binary) Wipe(ctx context.Context, _ *supervisor.Control) error {
	e, spec, _ := r.Workspace(ctx, nil)
	return program.Prepare(ctx, e, spec)
}

// Successor implements [Runner]. It fails.
func (r *Binary) Successor(context.Context, lease.As) (func(context.Context, *supervisor.Control) error, []string, error) {
	return nil, nil, errors.New("the node runs the test binary, and only a node that runs a program can be restarted as another program: use program= in the directive, or dist.Program")
}
