package runner

import (
	"cmp"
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
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/launch"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/warm"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault/preempt"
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

// A Binary runs the test binary as a node. The node has only one lease, unless it is shared.
type Binary struct {
	node       Node
	identity   func() nodeproto.Identity // with the addresses of that moment
	view       func() config.View        // for the templates in env
	isDebugged bool
	env        []string    // what the test has added; only commands use it
	unready    atomic.Bool // nobody has waited for the services of its process
	pool       *warm.Pool
	channel    Channel
	debugger   debugger
	reserved   *warm.Process // for the first start; only commands use it

	instrumented *program.Executable // nil: the node runs the executable of this process
	preemption   preemption

	mu       sync.Mutex
	current  *warm.Process
	history  []string // the History of the current process
	clean    bool     // current can serve another lease
	problems []lease.Problem
	outputs  []*antithesis.Output // of its processes, the current one last
}

// NewBinary returns the runner of a node. instrumented, if not nil, is the build of the test binary that
// it runs. reserved, if not nil, is a process for its first start.
func NewBinary(n Node, instrumented *program.Executable, identity func() nodeproto.Identity, view func() config.View, pool *warm.Pool, reserved *warm.Process, c Channel) *Binary {
	debug := n.Request.Binary.Debug
	return &Binary{
		node: n, identity: identity, view: view, isDebugged: slices.Contains(debug.Nodes, n.Name), pool: pool, channel: c, reserved: reserved, instrumented: instrumented,
		debugger: debugger{node: n.Name, test: n.Request.Test, tell: debug.Tell, engine: n.Host.Engine},
	}
}

// Instant reports whether the first start only has to tell a process which node it is.
func (r *Binary) Instant() bool {
	return r.reserved != nil && r.reserved.Ready() && !r.isDebugged
}

func (r *Binary) process() *warm.Process {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// Traits implements [Runner].
func (r *Binary) Traits() supervisor.Traits {
	t := supervisor.Traits{Debugged: r.isDebugged}
	if r.node.Request.Binary.CoverDir != "" {
		t.KillStatus = nodeproto.ExitKilled
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t.History = r.history
	return t
}

// historyOf names the tests that have used a process. One of them may have caused its exit, because a clean process can still
// have a timer.
func historyOf(p *warm.Process) []string {
	if len(p.Served) == 0 {
		return nil
	}
	return []string{"the node had served earlier tests: " + strings.Join(p.Served, ", ")}
}

// Start implements [Runner].
func (r *Binary) Start(ctx context.Context, l supervisor.Launch) (supervisor.Started, error) {
	site := &r.node.Site
	added, err := r.expand(r.env)
	if err != nil {
		return supervisor.Started{}, err
	}
	r.unready.Store(l.NoWait)
	var extra []string
	binary := ""
	if r.instrumented != nil && !r.node.Group.Embedded {
		if extra, err = r.preemption.begin(&r.node, nil, r.instrumented, []string{}); err != nil {
			return supervisor.Started{}, err
		}
		binary = r.instrumented.Path
	}
	e, isEmbedded := site.Engine, r.node.Group.Embedded
	if isEmbedded && !simulated.On {
		e = embedded.Engine{Engine: e}
	}
	spawn := func(log string) *warm.Process {
		return r.pool.StartDedicated(e, engine.Spec{
			Embedded: isEmbedded,
			Env:      slices.Concat(site.Env(r.pool.Env()), extra, added), Log: log, Host: site.Namespace, Disk: r.node.Disk, Away: site.Pod,
			Launch: launch.Options{Clock: l.Clock.ForStart(), Trace: site.PrepareLinks(), Binary: binary},
		}, r.node.Group.Start)
	}
	id := r.identity()
	id.Life, id.Debug = l.Life, r.isDebugged
	p := r.reserved
	if r.reserved = nil; p == nil {
		p = spawn(l.Log)
	}
	err = p.Assign(ctx, id, r.channel.Handler(), l.Spawned)
	if err != nil && p.Ready() && ctx.Err() == nil { // it has died since it answered
		r.pool.Return(p)
		p = spawn(l.Log)
		err = p.Assign(ctx, id, r.channel.Handler(), l.Spawned)
	}
	if err == nil && site.Pod == nil && !isEmbedded {
		err = followTests(ctx, p.Node())
	}
	if err == nil && l.Life > 0 && r.isDebugged {
		err = r.debugger.await(ctx, p.Node())
	}
	started := supervisor.Started{Node: p.Node(), Began: p.Began, Took: p.Took(), Reused: len(p.Served) > 0}
	if err != nil {
		r.pool.Return(p)
		return started, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current, r.history, r.outputs = p, historyOf(p), append(r.outputs, p.Assertions)
	return started, nil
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

// Assertions implements [Runner].
func (r *Binary) Assertions(context.Context) (all []antithesis.Assertion, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range r.outputs {
		some, incomplete := o.Take()
		all, err = append(all, some...), cmp.Or(err, incomplete)
	}
	return all, err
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
	r.debugger.detach() // a killed process is gone only when its debugger has noticed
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
	defer r.preemption.board.Load().Stopping()()
	if p.Paused() {
		p.Resume()
	}
	defer r.debugger.detach()
	var grace []byte
	if !discard {
		limit := r.node.Request.Binary.Stop
		if deadline, ok := ctx.Deadline(); ok {
			limit = min(limit, time.Until(deadline))
		}
		grace = []byte((limit / 2).String())
	}
	retired := r.channel.Retire != nil && r.channel.Retire(ctx) // an idle process has no channel
	_, unanswered := r.runCleanups(ctx, p, nodeproto.MethodStop, grace)
	if unanswered == nil {
		p.Node.Conn().Close() // until then, a node with running calls waits for them
	}
	select {
	case <-p.Node.Done():
		return supervisor.Shutdown{Unanswered: unanswered != nil && ctx.Err() == nil, Served: retired}, nil
	case <-ctx.Done():
	}
	r.debugger.detach()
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

func (r *Binary) ending() string { return "end " + r.node.Name + " after " + r.node.Request.Test }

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

// EndLease implements [Runner]. The process exits, or is kept if it is provably clean.
func (r *Binary) EndLease(ctx context.Context, s *supervisor.Supervisor, keep bool) (report lease.Report) {
	n := &r.node
	keep = keep && n.Request.Binary.Reuse && n.Site.Plain() && n.Disk == nil && s.Clock() == nil && r.process() != nil
	s.Do(func(c *supervisor.Control) error {
		if keep && r.reset(ctx, c.Current()) {
			report.Kept = 1
			c.Detach()
			return nil
		}
		if keep {
			report.Replaced = 1
		}
		c.Discard(ctx, "stopped: its lease has ended")
		c.Close()
		r.debugger.detach()
		return nil
	})
	r.mu.Lock()
	r.clean = report.Kept > 0
	r.mu.Unlock()
	report.Problems = r.takeProblems()
	return report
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

// reset ends the lease on a process that is to be reused, and reports whether the process is clean.
func (r *Binary) reset(ctx context.Context, p *supervisor.Process) bool {
	if !p.Running() || p.Signaled() || r.process().Dedicated || r.debugger.used.Load() {
		return false
	}
	end, err := r.runCleanups(ctx, p, nodeproto.MethodReset, nil)
	if err != nil {
		return false
	}
	if end.Clean() { // but a call may still be on its way to the node
		for _, c := range r.channel.Pending() {
			end.Goroutines = append(end.Goroutines, c.Op+": the test did not wait for this call")
		}
	}
	leaked := func(code diagnostics.Code, what []string) {
		if len(what) > 0 {
			r.report(diagnostics.Failure{
				Code: code, Op: "use " + r.node.Name + " again after " + r.node.Request.Test, Details: what, PID: p.Node.PID(), Log: []string{},
			}, lease.Problem{})
		}
	}
	leaked(diagnostics.LeftGoroutine, end.Goroutines)
	leaked(diagnostics.LeftListener, end.Listeners)
	leaked(diagnostics.LeftConnection, end.Connections)
	leaked(diagnostics.LeftChild, end.Children)
	// After a race it would exit with the detector's status, and blame a later test.
	return end.Clean() && !r.process().Assertions.Broken() && !(r.node.Request.Flags.Has("-race") && engine.RaceReport(p.Node.LogFile(), 0) != nil)
}

// Abort implements [Runner]. No function has run, so the processes return to the pool.
func (r *Binary) Abort(_ context.Context, c *supervisor.Control) {
	c.Detach()
	r.mu.Lock()
	unused := []*warm.Process{r.reserved, r.current}
	r.reserved, r.current, r.outputs = nil, nil, nil
	r.mu.Unlock()
	for _, p := range unused {
		if p != nil {
			r.pool.Return(p)
		}
	}
}

// Remove implements [Runner]. The node's directory is removed with the cluster's directory.
func (r *Binary) Remove(log string) {
	r.preemption.board.Load().Close()
	r.mu.Lock()
	p, clean := r.current, r.clean
	for _, o := range r.outputs {
		if !clean || p == nil || o != p.Assertions {
			o.Close()
		}
	}
	r.current, r.outputs = nil, nil
	r.mu.Unlock()
	switch {
	case p == nil:
	case clean:
		os.Truncate(log, 0) // the log of the next test begins here
		r.pool.Return(p, r.node.Request.Test)
	default:
		os.Remove(log)
	}
}

// Workspace implements [Runner].
func (r *Binary) Workspace(context.Context, *supervisor.Supervisor) (engine.Engine, program.Spec, error) {
	n := &r.node
	env := slices.Clip(n.Site.Env(r.pool.Env()))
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

// Failpoints implements [Runner]. It fails.
func (r *Binary) Failpoints() (*Failpoints, error) {
	return nil, errors.New("the node runs the test binary, and only programs have failpoints: let it run one with failpoints = true in its [program.NAME]")
}

// Board implements [Runner].
func (r *Binary) Board() (*preempt.Board, error) { return r.preemption.get(&r.node) }

// AwaitDebugger implements [Runner].
func (r *Binary) AwaitDebugger(ctx context.Context, c *supervisor.Control) error {
	p := c.Current()
	if p == nil {
		return supervisor.ErrNotStarted
	}
	return r.debugger.await(ctx, p.Node)
}

// Idle supervises a used process that belongs to no lease, so that it can be stopped and judged like any other process. The
// holder names the tests that the process has served.
func Idle(p *warm.Process) (*Binary, *supervisor.Supervisor, supervisor.Holder) {
	const name = "a reused node"
	tests := strings.Join(p.Served, ", ")
	request := &lease.Request{Local: lease.Local{Test: tests, Binary: new(lease.Binary)}}
	r := &Binary{node: Node{Name: name, Request: request}, current: p, history: historyOf(p), outputs: []*antithesis.Output{p.Assertions}}
	s := supervisor.New(supervisor.Config{Name: name, Runner: r})
	s.Do(func(c *supervisor.Control) error {
		c.Adopt(p.Node())
		return nil
	})
	return r, s, supervisor.Holder{Who: tests, Test: tests}
}
