package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/config"
)

// A Program runs the program of a node's group.
type Program struct {
	*features
	node    Node
	own     program.Spec
	setup   atomic.Pointer[setup] // never nil
	view    func() config.View
	unready atomic.Pointer[time.Time] // when its process was started, unless that has been seen to become ready
	dir     directory
}

// NewProgram returns the runner of a node whose templates see view, and whose output goes to log. The
// error says what is wrong with the templates.
func NewProgram(n Node, built *program.Executable, view func() config.View, log string) (*Program, error) {
	own := program.Spec{
		Program: n.Group.Program, Executable: built, View: view(), Env: n.Site.Env(n.Request.Env), Log: log,
		Ready: n.Group.Ready, Grace: n.Group.Grace,
		Addr: n.Site.Container, Host: n.Site.Namespace, Disk: n.Disk, Away: n.Site.Pod, Dial: n.Site.Dial,
	}
	r := &Program{node: n, own: own, view: view, dir: directory{node: n}}
	r.features = newFeatures(&r.node, n.Host.Assertions)
	r.resetSetup()
	return r, own.Check()
}

// base returns what the node runs now, without what the test has added at its start.
func (r *Program) base() program.Spec { return r.specAs(r.setup.Load().as) }

// specAs returns a successor, or the node's own spec if that is nil, with the current addresses.
func (r *Program) specAs(as *program.Spec) program.Spec {
	spec := *cmp.Or(as, &r.own)
	spec.View = r.view()
	return spec
}

// spec returns what the node runs now.
func (r *Program) spec() program.Spec {
	s := r.setup.Load()
	spec := r.specAs(s.as)
	spec.Program = s.program
	return spec
}

// Traits implements [Runner].
func (r *Program) Traits() supervisor.Traits {
	s := r.setup.Load()
	t := supervisor.Traits{Program: r.own.Program.Name, Failpoints: r.failpoints.list(), MayPanic: r.failpoints.mayPanic()}
	if s.as != nil {
		t.Program, t.As = s.program.Name, s.program.Name
	}
	return t
}

// Start implements [Runner].
func (r *Program) Start(ctx context.Context, l supervisor.Launch) (s supervisor.Started, err error) {
	n, spec := &r.node, r.spec()
	up := &startup{program: &spec, executable: spec.Executable, env: spec.Env}
	if err := r.prepare(ctx, up); err != nil { // first: preparing a new directory removes the container, with its assertions
		return s, err
	}
	if err := r.dir.prepare(ctx, r.base()); err != nil {
		return s, err
	}
	up.options.Trace = n.Site.PrepareLinks()
	spec.Env, spec.Launch = up.env, up.options
	spec.NoWait = l.NoWait
	if r.unready.Store(nil); l.NoWait {
		r.unready.Store(new(time.Now()))
	}
	spec.Spawned = func(p engine.Node) {
		s.Node = p
		l.Spawned(p)
	}
	n.Site.FreePorts()
	s.Began = time.Now()
	_, err = program.Start(ctx, n.Site.Engine, spec)
	s.Took = time.Since(s.Began)
	up.end(s.Node)
	return s, err
}

// Probe implements [Runner].
func (r *Program) Probe(ctx context.Context, p *supervisor.Process) error {
	spec := r.spec()
	since := r.unready.Load()
	spec.NoWait = since != nil
	err := program.Healthy(ctx, r.node.Site.Engine, spec, p.Node)
	if err == nil {
		r.unready.CompareAndSwap(since, nil)
	}
	return err
}

// earlyExit is the time that a process has to refuse its arguments, if nobody waits until it is ready.
const earlyExit = time.Second

// Exiting implements [Runner].
func (r *Program) Exiting(ctx context.Context, p *supervisor.Process) bool {
	if since := r.unready.Load(); since != nil {
		select {
		case <-p.Node.Done():
			return true
		case <-time.After(earlyExit - time.Since(*since)):
		case <-ctx.Done():
		}
	}
	return r.seemsToExit(ctx, p.Node)
}

// discardGrace caps the grace period of a node whose data is about to be removed. Servers wait for each other as they shut
// down, which is pointless in this case.
const discardGrace = 500 * time.Millisecond

// Stop implements [Runner].
func (r *Program) Stop(ctx context.Context, p *supervisor.Process, discard bool) (s supervisor.Shutdown, err error) {
	defer r.stopping()()
	spec := r.spec()
	if discard && !r.node.Request.Flags.Has("-cover") && (spec.Grace <= 0 || spec.Grace > discardGrace) {
		spec.Grace = discardGrace
	}
	s.Signal, s.Grace, s.Discarded = spec.Program.Stop.Signal, spec.Grace, discard
	// In this order: a process that is reaped between the two checks would escape both.
	s.Exiting = pastSignals(p.Node)
	s.Exiting = errors.Is(p.Resume(), os.ErrProcessDone) || s.Exiting
	if s.Forced, err = spec.Stop(ctx, p.Node); err != nil {
		return s, err
	}
	r.node.Site.HoldPorts()
	if s.Interrupted = s.Forced && ctx.Err() != nil; s.Interrupted {
		return s, overdue(ctx)
	}
	return s, nil
}

func overdue(ctx context.Context) error {
	return fmt.Errorf("it did not exit in time and was killed: %w", ctx.Err())
}

// Kill implements [Runner].
func (r *Program) Kill(p *supervisor.Process) error {
	defer r.node.Site.HoldPorts()
	return p.Node.Kill()
}

// Workspace implements [Runner]. It prepares the directory of a late node that has never been
// started, whose first start would otherwise discard what the test writes there.
func (r *Program) Workspace(ctx context.Context, s *supervisor.Supervisor) (engine.Engine, program.Spec, error) {
	prepare := func(c *supervisor.Control) error {
		if c.Closed() {
			return supervisor.ErrClosed
		}
		return r.dir.prepare(ctx, r.base())
	}
	// A start may need the very file that the test is writing, so wait for the start only until there is a process.
	for r.node.Late && s.Spawned() == nil {
		if err := s.TryDo(prepare); err != supervisor.ErrBusy {
			return r.node.Site.Engine, r.spec(), err
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			return nil, program.Spec{}, ctx.Err()
		}
	}
	return r.node.Site.Engine, r.spec(), nil
}

// Wipe implements [Runner].
func (r *Program) Wipe(ctx context.Context, _ *supervisor.Control) error {
	r.assertions.save(ctx)
	return r.dir.wipe(ctx, r.base())
}

// Successor implements [Runner].
func (r *Program) Successor(ctx context.Context, as lease.As) (func(context.Context, *supervisor.Control) error, []string, error) {
	if err := canReplace(r.own.Program, as.Program); err != nil {
		return nil, nil, err
	}
	built, err := r.node.Host.Builder().Build(ctx, r.node.Request, as.Program, as.Dir)
	if err != nil {
		return nil, nil, err
	}
	spec := r.own
	spec.Program, spec.Executable, spec.Ready, spec.Grace = as.Program, built, as.Ready, as.Grace
	withSettings := func() (*setup, error) {
		now := r.setup.Load()
		return r.newSetup(&spec, now.args, now.env)
	}
	if _, err := withSettings(); err != nil { // the node keeps running
		return nil, built.Inputs, err
	}
	return func(ctx context.Context, c *supervisor.Control) error {
		next, err := withSettings() // again, because a Start may have come between
		if err != nil {
			return err
		}
		before := r.setup.Swap(next)
		if err = c.Start(ctx); err != nil { // a later Restart must start the program that ran before
			r.setup.Store(before)
		}
		return err
	}, built.Inputs, nil
}

// canReplace returns an error if a node of the program own cannot run the program p.
func canReplace(own, p *config.Program) error {
	if (own.Image == "") != (p.Image == "") {
		return fmt.Errorf("one of %s and %s is an image, and the other is not: a node stays a container, or a process of this machine", p.Name, own.Name)
	}
	without := func(ports, others []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(ports), func(port string) bool { return slices.Contains(others, port) }), ", ")
	}
	if missing := without(own.Ports, p.Ports); missing != "" {
		return fmt.Errorf("program %s does not have the ports %s of %s, at which other nodes reach this node: add them to ports in [program.%s]", p.Name, missing, own.Name, p.Name)
	}
	if extra := without(p.Ports, own.Ports); extra != "" {
		return fmt.Errorf("program %s has the ports %s, for which a node of %s has no addresses: add them to ports in [program.%s], too", p.Name, extra, own.Name, own.Name)
	}
	return nil
}

// EndLease implements [Runner]. The program keeps running, because the cleanups of other nodes may need it.
func (r *Program) EndLease(context.Context, *supervisor.Supervisor) lease.Report {
	return lease.Report{}
}

// EndTurn implements [Runner]. A program knows nothing of tests.
func (r *Program) EndTurn(context.Context, *supervisor.Supervisor) lease.Report {
	return lease.Report{}
}

// Abort implements [Runner].
func (r *Program) Abort(ctx context.Context, c *supervisor.Control) {
	c.Discard(ctx, "stopped: its cluster did not start")
	c.Close()
}

// Remove implements [Runner].
func (r *Program) Remove(log string) {
	r.close()
	r.node.Site.Engine.Discard(r.node.Dir)
	os.Remove(log)
}

// Taint implements [Runner].
func (r *Program) Taint() string {
	switch s := r.setup.Load(); {
	case s.as != nil:
		return "its cluster runs " + r.own.Program.Name
	case s.hasSettings():
		return "a test had started it with settings of its own"
	}
	return r.features.Taint()
}

// Repair makes the node run its own program, in the state that a new lease expects, whatever the previous lease did. The data
// stays.
func (r *Program) Repair(ctx context.Context, c *supervisor.Control) error {
	why, p := r.Taint(), c.Current()
	if p.Running() {
		if err := p.Resume(); errors.Is(err, os.ErrProcessDone) {
			<-p.Exited()
		} else if err != nil || why == "" {
			return err
		}
	}
	r.restore(ctx, p)
	if err := c.Stop(ctx, "stopped: "+why); err != nil {
		return err
	}
	r.resetSetup()
	return c.Start(ctx)
}

// StartOver starts a node that is down with its own program, an empty directory and an empty log.
func (r *Program) StartOver(ctx context.Context, c *supervisor.Control) error {
	r.resetSetup()
	r.dir.preparedFor = nil
	r.restore(ctx, c.Current())
	if err := os.Truncate(r.own.Log, 0); err != nil && !errors.Is(err, os.ErrNotExist) {
		return clustererr.Prepare("empty the log of "+r.node.Name, r.own.Log, err)
	}
	return c.Start(ctx)
}

// RunReset runs the program's reset command, or sends its reset request.
func (r *Program) RunReset(ctx context.Context) error {
	return program.Reset(ctx, r.node.Site.Engine, r.spec())
}
