package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A handler executes one kind of operation.
type handler func(context.Context, *operation) error

// faults has the handlers of lease.Inject, by the kind of the fault.
var faults = map[string]handler{
	fault.Kill:      command(kill),
	fault.Stop:      command(stop),
	fault.Restart:   command(restart),
	fault.Move:      command(move),
	fault.Signal:    noticing(command(signal)),
	fault.RestartAs: restartAs,
	fault.Replace:   command(replace),
	fault.Pause:     noticing(command(pause)),
	fault.Resume:    noticing(command(resume)),
	fault.PowerOff:  onDisk(powerOff),
	fault.Failpoint: noticing(titled(byFeature)),
	fault.Preempt:   byFeature,
	fault.Release:   byFeature,
}

// changes has the handlers of the other operations that change a node.
var changes = map[lease.Kind]handler{
	lease.Quiesce:       command(quiesce),
	lease.MarkDamaged:   command(markDamaged),
	lease.SetDiskFaults: onDisk(setDiskFaults),
	lease.Clock:         byFeature,
}

// questions has the handlers of the operations that any lease may do.
var questions = map[lease.Kind]handler{
	lease.Wait:           wait,
	lease.Probe:          noticing(probe),
	lease.Explain:        command(explain),
	lease.Exec:           execute,
	lease.ReadFile:       accessFile,
	lease.WriteFile:      accessFile,
	lease.FailpointHits:  byFeature,
	lease.FailpointNames: byFeature,
	lease.Check:          check,
	lease.DiskHits:       onDisk(diskHits),
	lease.DiskMatch:      onDisk(diskMatch),
	lease.DiskPoints:     onDisk(diskPoints),
	lease.DiskCrash:      onDisk(diskCrash),
	lease.AwaitDebugger:  titled(byFeature),
}

// handlerOf returns nil for an operation that is unknown.
func handlerOf(op lease.Op) (_ handler, isChange bool) {
	if op.Kind == lease.Inject {
		return faults[op.Fault.Kind], true
	}
	if h, ok := changes[op.Kind]; ok {
		return h, true
	}
	return questions[op.Kind], false
}

// An operation is an Op that is being executed.
type operation struct {
	lease.Op
	node    *node
	tenancy *Tenancy
	reply   *lease.Reply
}

// failed converts err into the error that the test gets. name describes the operation: "restart node-1".
func (o *operation) failed(name string, err error) error {
	e, ok := errors.AsType[*engine.Error](err)
	switch {
	case err == nil, errors.As(err, new(*supervisor.LostError)), errors.As(err, new(*diagnostics.Diagnosis)) && !ok:
		return err
	case !ok:
		return fmt.Errorf("%s: %w", name, err)
	}
	f := e.Failure
	if f.Op = name; f.Exit == nil {
		return clustererr.Diagnose(f)
	}
	f.Node = o.node.Name
	return supervisor.LostBy(f, clustererr.Diagnose(f))
}

// titled names the operation in the error of a handler.
func titled(h handler) handler {
	return func(ctx context.Context, o *operation) error { return o.failed(o.Title(o.node.Name), h(ctx, o)) }
}

// command runs f as a command of the node's supervisor.
func command(f func(context.Context, *operation, *supervisor.Control) error) handler {
	return titled(func(ctx context.Context, o *operation) error {
		return o.node.supervisor.Do(func(c *supervisor.Control) error { return f(ctx, o, c) })
	})
}

// byFeature leaves the operation to one of the features that are attached to the node.
func byFeature(ctx context.Context, o *operation) error {
	return o.node.runner.Do(ctx, o.node.supervisor, o.Op, o.reply)
}

// noticing wraps an operation that needs a running process. If the process has exited, the operation's error tells the test so,
// and the exit is marked as noticed.
func noticing(f handler) handler {
	return func(ctx context.Context, o *operation) error {
		err := f(ctx, o)
		if errors.As(err, new(*supervisor.LostError)) && !o.Unattended {
			o.tenancy.witness.Noticed(o.node.supervisor.Current())
		}
		return err
	}
}

// onDisk wraps an operation that needs the node to have its own disk.
func onDisk(f func(*operation) error) handler {
	return func(_ context.Context, o *operation) error {
		if o.node.Disk == nil {
			return o.node.noDisk
		}
		return f(o)
	}
}

// check fails unless the node has what a fault needs.
func check(ctx context.Context, o *operation) error {
	switch o.Fault.Kind {
	case fault.Move:
		return checkMove(o)
	case fault.Preempt, fault.Release:
		return byFeature(ctx, o)
	}
	return o.node.noDisk
}

func kill(_ context.Context, _ *operation, c *supervisor.Control) error {
	return c.Kill("killed by the test")
}

func explain(_ context.Context, o *operation, c *supervisor.Control) error {
	_, err := c.Running("look at " + o.node.Name)
	return err
}

func stop(ctx context.Context, o *operation, c *supervisor.Control) error {
	return o.stop(ctx, c, supervisor.StoppedByTest)
}

func (o *operation) stop(ctx context.Context, c *supervisor.Control, why string) error {
	o.tenancy.witness.Stopping(c.Current(), why)
	return c.Stop(ctx, why)
}

// restart also starts a node that is down, with the settings of the fault if it has any.
func restart(ctx context.Context, o *operation, c *supervisor.Control) error {
	if settings := o.Fault.Args.Start; settings != nil {
		if c.Current().Running() {
			return errors.New("the node is running: call Stop or Kill first, add late=N to the directive, or call Restart to keep its settings")
		}
		if err := o.node.runner.Configure(settings.Args, settings.Env); err != nil {
			return err
		}
	}
	if err := o.stop(ctx, c, "restarted by the test"); err != nil {
		return err
	}
	return o.start(ctx, c)
}

func restartAs(ctx context.Context, o *operation) error {
	if o.As.Program == nil {
		return errors.New("no program to restart the node as")
	}
	building := ctx
	if o.node.Request.FinishBuilds {
		building = o.tenancy.ctx
	}
	start, inputs, err := o.node.runner.Successor(building, o.As) // build first: if that fails, the node keeps running
	err = cmp.Or(err, ctx.Err())
	if o.reply.Inputs = inputs; err == nil {
		err = o.node.supervisor.Do(func(c *supervisor.Control) error {
			if err := o.stop(ctx, c, "restarted by the test as "+o.As.Program.Name); err != nil {
				return err
			}
			return start(ctx, c)
		})
	}
	return o.failed(o.Title(o.node.Name), err)
}

func replace(ctx context.Context, o *operation, c *supervisor.Control) error {
	o.tenancy.witness.Stopping(c.Current(), "replaced by the test")
	if err := kill(ctx, o, c); err != nil {
		return err
	}
	if err := c.Quiesce(); err != nil {
		return err
	}
	c.SetDamaged(false)
	if err := o.node.runner.Wipe(ctx, c); err != nil {
		return err
	}
	return o.start(ctx, c)
}

func pause(_ context.Context, _ *operation, c *supervisor.Control) error   { return c.Pause() }
func resume(_ context.Context, _ *operation, c *supervisor.Control) error  { return c.Resume() }
func quiesce(_ context.Context, _ *operation, c *supervisor.Control) error { return c.Quiesce() }

func markDamaged(_ context.Context, o *operation, c *supervisor.Control) error {
	c.SetDamaged(true)
	o.tenancy.cluster.spoiled.Store(true)
	return nil
}

func wait(ctx context.Context, o *operation) error {
	p := o.node.supervisor.Current()
	if p == nil {
		return supervisor.ErrNotStarted
	}
	done := func(error) {}
	if !o.Unattended {
		done = o.tenancy.witness.Awaiting(o.node.Name, p)
	}
	if p.Running() { // an exit that is known already counts even if ctx has ended
		select {
		case <-p.Exited():
		case <-ctx.Done():
			done(ctx.Err())
			return ctx.Err()
		}
	}
	done(nil)
	o.reply.Exit = o.tenancy.exitOf(o.node, p)
	return nil
}

func probe(ctx context.Context, o *operation) error {
	err := o.node.supervisor.Probe(ctx)
	if clustererr.Diagnosable(err) {
		return o.failed("ask "+o.node.Name+" whether it is healthy", err)
	}
	return err
}

func powerOff(o *operation) error {
	return o.node.supervisor.Do(func(c *supervisor.Control) (err error) {
		o.reply.Lost, err = c.PowerOff("powered off by the test", o.Fault.Seed)
		return err
	})
}

func setDiskFaults(o *operation) error { return o.node.supervisor.SetDiskFaults(o.DiskFaults) }

func diskHits(o *operation) (err error) {
	o.reply.Hits, err = o.node.Disk.Hits(o.ID)
	return err
}

func diskMatch(o *operation) (err error) {
	o.reply.Found, o.reply.Names, err = o.node.Disk.Match(o.Name)
	return err
}

func diskPoints(o *operation) (err error) {
	o.reply.Names, err = o.node.Disk.Points()
	return err
}

func diskCrash(o *operation) error {
	for _, crash := range o.node.Disk.Crashes() {
		if crash.Fault == o.ID {
			o.reply.Crash, o.reply.Found = crash, true
		}
	}
	// The disk learns of a crash before the supervisor does, and the caller expects the node to be down already.
	if p := o.node.supervisor.Current(); o.reply.Found && p != nil && p.Node.PID() == o.reply.Crash.PID {
		select {
		case <-p.Exited():
		case <-o.tenancy.ctx.Done():
		}
	}
	return nil
}

// workspace returns the engine and the spec with which commands and file operations run in the node's environment.
func (o *operation) workspace(ctx context.Context) (engine.Engine, program.Spec, error) {
	if err := ctx.Err(); err != nil {
		return nil, program.Spec{}, err
	}
	e, spec, err := o.node.runner.Workspace(ctx, o.node.supervisor)
	return e, spec, o.failed("prepare "+o.node.Name, err)
}

func execute(ctx context.Context, o *operation) error {
	e, spec, err := o.workspace(ctx)
	if err == nil {
		o.reply.Output, err = program.Exec(ctx, e, spec, o.Argv)
	}
	return err
}

func accessFile(ctx context.Context, o *operation) error {
	e, spec, err := o.workspace(ctx)
	if err != nil {
		return err
	}
	dir, err := spec.Directory()
	files, ok := e.(engine.FileEngine)
	switch {
	case err != nil:
		return err
	case !ok:
		return errors.New("the node's engine gives no access to files")
	case path.IsAbs(o.Name) && dir.Image == "":
		return misuse.Errorf("only a container's files have absolute names: give the name relative to the node's directory")
	case !path.IsAbs(o.Name) && !filepath.IsLocal(o.Name):
		return misuse.Errorf("the name is not in the node's directory")
	case o.Kind == lease.WriteFile:
		return files.WriteFile(ctx, dir, o.Name, o.Data, o.Perm)
	}
	o.reply.Data, err = files.ReadFile(ctx, dir, o.Name)
	return err
}
