package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/launch"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
)

// A runsProgram is the kind of nodes that run a program.
type runsProgram struct {
	n        *node
	engine   engine.Engine   // of containers, or the cluster's
	own      program.Spec    // of the group's program
	prepared *config.Program // for which the node's directory is ready; nil: for none; under acting
	as       *program.Spec   // of another program that the node has been restarted as; nil: it is own; under n.mu
	points   failpoints
}

func newRunsProgram(n *node, v config.View) *runsProgram {
	g := n.group
	v.Index = n.index
	n.log = filepath.Join(n.c.dir, n.name+".log")
	r := &runsProgram{n: n, engine: n.c.engine(), own: program.Spec{
		Program: g.Program, Executable: g.built, View: v, Env: n.c.ask.Env,
		Log: n.log, Ready: g.Ready, Grace: g.Grace, Host: n.location().host, Disk: n.disk, Away: n.location().away,
	}}
	if r.own.Away != nil {
		r.own.Env = n.c.k.pods.environment(r.own.Env, n.c.ask.Kubernetes)
	}
	if g.Program.Image != "" {
		containers := n.c.place.containers
		r.engine, r.own.Addr = containers.engine, containers.nodes[n.place].addr
		if containers.relayed {
			r.own.Dial = containers.engine.Dial
		}
	}
	return r
}

// listens are the addresses that the node's process binds.
func (r *runsProgram) listens() []string {
	return slices.Collect(maps.Values(r.own.View.Nodes[r.own.View.Index].Listen))
}

// spec is what the node runs now.
func (r *runsProgram) spec() program.Spec {
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	s := r.own
	if r.as != nil {
		s = *r.as
	}
	s.Gofail = r.points.addr
	return s
}

// other is the name of the program that the node has been restarted as; "" if it runs its own.
func (r *runsProgram) other() string {
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	if r.as == nil {
		return ""
	}
	return r.as.Program.Name
}

func (r *runsProgram) setAs(as *program.Spec) (before *program.Spec) {
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	before, r.as = r.as, as
	return before
}

func (r *runsProgram) start(ctx context.Context) (engine.Node, error) {
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	if err := r.beginFailpoints(); err != nil {
		return nil, err
	}
	o := launch.Options{Clock: r.n.clock.Load().ForStart(), Trace: r.n.c.attachment(r.n.place).prepare()}
	r.n.c.place.addrs.Free(r.listens()...)
	spec := r.spec()
	spec.Spawned = r.n.spawned
	if tr := private.Get(&r.n.c.ask); tr != nil && spec.Program.Image == "" && spec.Away == nil {
		err := os.MkdirAll(r.n.c.dir, 0o700)
		if err == nil {
			o.Assertions, err = tr.Assertions.Add(r.n.c.dir, r.n.name)
		}
		if err != nil {
			return nil, prepareError("create the file for the assertions of "+r.n.name, r.n.c.dir, err)
		}
	}
	began := time.Now()
	spec.Launch = launch.Seal(o)
	p, err := program.Start(ctx, r.engine, spec)
	r.n.recordStart(p, began, time.Since(began), err)
	if err == nil && r.n.c.events != nil {
		go func() {
			<-p.Done()
			r.n.recordExit(p)
		}()
	}
	return p, err
}

func (r *runsProgram) health(ctx context.Context, p engine.Node) error {
	return program.Healthy(ctx, r.engine, r.spec(), p)
}

func (r *runsProgram) stop(ctx context.Context, p engine.Node) error {
	n, spec := r.n, r.spec()
	mark := engine.LogSize(p.LogFile())
	// In this order: a process that is reaped between the two looks would escape both.
	exiting := isExiting(p)
	ended := errors.Is(n.resumeLocked(), os.ErrProcessDone) || exiting
	killed, err := program.Stop(ctx, spec, p)
	if err != nil {
		return err
	}
	n.c.place.addrs.Hold(r.listens()...)
	switch {
	case killed && ctx.Err() != nil:
		return fmt.Errorf("it did not exit in time and was killed: %w", ctx.Err())
	case !killed && n.excused(p):
	case !ended && crashed(p, mark, spec.Program.Stop.Signal):
		n.crashedAtStop(p)
	case ended, !killed && p.Exit().Signal == "killed" && spec.Program.Stop.Signal != "SIGKILL": // which nobody here has sent
		n.problem(n.unnoticed("stop "+n.name, p))
	case killed:
		n.problem(diagnostics.Failure{
			Phase: diagnostics.PhaseStop, Code: diagnostics.ProgramStop, Op: "stop " + n.name, Name: spec.Program.Name,
			Limit: spec.Grace, PID: p.PID(), Log: engine.LogTail(p),
		}, false)
	}
	return nil
}

func (r *runsProgram) kill(p engine.Node) error {
	err := p.Kill()
	r.n.c.place.addrs.Hold(r.listens()...)
	return err
}

func (r *runsProgram) mayPause() error { return nil }

func (r *runsProgram) exit(p engine.Node, _ string) diagnostics.Exit { return p.Exit() }

func (r *runsProgram) history() []string { return nil }

func (r *runsProgram) abandon(ctx context.Context) { r.n.end(ctx) }

func (r *runsProgram) leave() {
	if r.points.addrs != nil {
		r.points.addrs.Release()
	}
	r.engine.Discard(r.n.dir)
	os.Remove(r.own.Log)
}

// discardGrace is how long a process may take to stop whose data are thrown
// away: servers wait for each other here, and nothing comes of it.
const discardGrace = 500 * time.Millisecond

// discard ends the process, before the node's data are emptied. One with
// coverage to write gets the time it needs.
func (n *node) discard(ctx context.Context) error {
	r := n.run.(*runsProgram)
	n.acting.Lock()
	defer n.acting.Unlock()
	defer r.setAs(nil) // what it has been restarted as goes with its data
	p, running := n.lives.Expect("stopped: its cluster is being reset")
	if !running {
		return nil
	}
	n.resumeLocked()
	spec := r.spec()
	if !n.c.ask.Flags.Has("-cover") && (spec.Grace <= 0 || spec.Grace > discardGrace) {
		spec.Grace = discardGrace
	}
	mark := engine.LogSize(p.LogFile())
	_, err := program.Stop(ctx, spec, p)
	if err == nil && crashed(p, mark, spec.Program.Stop.Signal) && !n.excused(p) {
		n.crashedAtStop(p)
	}
	return err
}

// begin starts the node, which has stopped, with an empty directory and log.
func (n *node) begin(ctx context.Context) error {
	n.acting.Lock()
	defer n.acting.Unlock()
	n.run.(*runsProgram).prepared = nil
	n.clock.Store(nil)
	if err := os.Truncate(n.log, 0); err != nil && !errors.Is(err, os.ErrNotExist) {
		return prepareError("empty the log of "+n.name, n.log, err)
	}
	return n.startLocked(ctx)
}

// restartAs is restart as another program. What cannot be done is found out
// before the node is stopped.
func (n *node) restartAs(ctx context.Context, as As) ([]string, error) {
	r, ok := n.run.(*runsProgram)
	if !ok {
		return nil, errors.New("the node runs the test binary, and only a node that runs a program can be restarted as another program: use program= in the directive, or dist.Program")
	}
	if err := r.admits(as.Program); err != nil {
		return nil, err
	}
	ask := n.c.ask
	ask.Dir = as.Dir
	built, err := ask.build(ctx, as.Program, n.c.k.engine.Root, n.c.k.Containers)
	if err != nil {
		return nil, err
	}
	n.acting.Lock()
	defer n.acting.Unlock()
	if err := n.stopLocked(ctx, "restarted by the test as "+as.Program.Name); err != nil {
		return nil, err
	}
	spec := r.own
	spec.Program, spec.Executable, spec.Ready, spec.Grace = as.Program, built, as.Ready, as.Grace
	before := r.setAs(&spec)
	err = n.startLocked(ctx)
	if err != nil { // a Restart is to start what did run
		r.setAs(before)
	}
	return built.Inputs, err
}

// admits says why a program cannot take the place of the node's.
func (r *runsProgram) admits(p *config.Program) error {
	own := r.own.Program
	if (own.Image == "") != (p.Image == "") {
		return fmt.Errorf("one of %s and %s is an image, and the other is not: a node stays a container, or a process of this machine", p.Name, own.Name)
	}
	var missing, more []string
	for _, port := range own.Ports {
		if !slices.Contains(p.Ports, port) {
			missing = append(missing, port)
		}
	}
	for _, port := range p.Ports {
		if !slices.Contains(own.Ports, port) {
			more = append(more, port)
		}
	}
	switch {
	case len(missing) > 0:
		return fmt.Errorf("program %s does not have the ports %s of %s, under which the node is known: add them to ports in [program.%s]", p.Name, strings.Join(missing, ", "), own.Name, p.Name)
	case len(more) > 0:
		return fmt.Errorf("program %s has the ports %s, for which a node of %s has no addresses: add them to ports in [program.%s], too", p.Name, strings.Join(more, ", "), own.Name, own.Name)
	}
	return nil
}

// restore makes a node run that does not, for whatever reason, and run what is
// its group's.
func (n *node) restore(ctx context.Context) error {
	n.acting.Lock()
	defer n.acting.Unlock()
	r := n.run.(*runsProgram)
	if n.clock.Swap(nil) != nil {
		if err := n.stopLocked(ctx, "stopped: a test had changed its clock"); err != nil {
			return err
		}
	}
	if r.other() != "" {
		if err := n.stopLocked(ctx, "stopped: its cluster runs "+r.own.Program.Name); err != nil {
			return err
		}
		r.setAs(nil)
	}
	if p, running := n.lives.Now(); running {
		err := n.resumeLocked()
		switch {
		case errors.Is(err, os.ErrProcessDone): // just now
			<-p.Done()
		case err != nil || len(r.failpoints()) == 0:
			return err
		default:
			if err := r.endFailpoints(ctx); err != nil {
				return err
			}
		}
	}
	return n.startLocked(ctx)
}

// witness waits for the end of a process that is just ending: the kernel closes
// its connections a moment before it tells how it has ended.
func (n *node) witness(ctx context.Context) {
	p, running := n.lives.Now()
	if !running || n.lives.Paused() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if n.isEnding(ctx, p) {
		select {
		case <-p.Done():
		case <-ctx.Done():
		}
	}
}
