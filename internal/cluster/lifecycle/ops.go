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
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A handler executes one kind of operation.
type handler struct {
	// changed is set for an operation that changes a node. It completes the message "a test that has its nodes ...".
	changed string
	run     func(context.Context, *operation) error
}

var handlers = map[lease.Kind]handler{
	lease.Kill:          {"killed", command(kill)},
	lease.Stop:          {"stopped", command(stop)},
	lease.Restart:       {"restarted", command(restart)},
	lease.Start:         {"started", command(startWith)},
	lease.Move:          {"moved", command(move)},
	lease.Signal:        {"signaled", noticing(command(signal))},
	lease.RestartAs:     {"restarted", restartAs},
	lease.Replace:       {"replaced", command(replace)},
	lease.Pause:         {"paused", noticing(command(pause))},
	lease.Resume:        {"resumed", noticing(command(resume))},
	lease.Quiesce:       {"damaged", command(quiesce)},
	lease.MarkDamaged:   {"damaged", command(markDamaged)},
	lease.PowerOff:      {"without power", onDisk(powerOff)},
	lease.SetDiskFaults: {"fail", onDisk(setDiskFaults)},
	lease.SetFailpoint:  {"fail", noticing(setFailpoint)},
	lease.Preempt:       {"preempted", onBoard(park)},
	lease.Unpark:        {"preempted", onBoard(unpark)},
	lease.Clock:         {"run on changed clocks", changeClock},

	lease.Wait:           {"", wait},
	lease.Probe:          {"", noticing(probe)},
	lease.Explain:        {"", command(explain)},
	lease.Exec:           {"", execute},
	lease.ReadFile:       {"", accessFile},
	lease.WriteFile:      {"", accessFile},
	lease.FailpointHits:  {"", failpointHits},
	lease.FailpointNames: {"", failpointNames},
	lease.CheckPreempt:   {"", onBoard(checkPreempt)},
	lease.CheckMove:      {"", checkMove},
	lease.CheckDisk:      {"", onDisk(func(*operation) error { return nil })},
	lease.DiskHits:       {"", onDisk(diskHits)},
	lease.DiskMatch:      {"", onDisk(diskMatch)},
	lease.DiskPoints:     {"", onDisk(diskPoints)},
	lease.DiskCrash:      {"", onDisk(diskCrash)},
	lease.AwaitDebugger:  {"", command(awaitDebugger)},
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

// command runs f as a command of the node's supervisor.
func command(f func(context.Context, *operation, *supervisor.Control) error) func(context.Context, *operation) error {
	return func(ctx context.Context, o *operation) error {
		err := o.node.supervisor.Do(func(c *supervisor.Control) error { return f(ctx, o, c) })
		return o.failed(string(o.Kind)+" "+o.node.Name, err)
	}
}

// noticing wraps an operation that needs a running process. If the process has exited, the operation's error tells the test so,
// and the exit is marked as noticed.
func noticing(f func(context.Context, *operation) error) func(context.Context, *operation) error {
	return func(ctx context.Context, o *operation) error {
		err := f(ctx, o)
		if errors.As(err, new(*supervisor.LostError)) && !o.Unattended {
			o.tenancy.witness.Noticed(o.node.supervisor.Current())
		}
		return err
	}
}

// onDisk wraps an operation that needs the node to have its own disk.
func onDisk(f func(*operation) error) func(context.Context, *operation) error {
	return func(_ context.Context, o *operation) error {
		if o.node.Disk == nil {
			return o.node.noDisk
		}
		return f(o)
	}
}

// onBoard wraps an operation that needs an instrumented node.
func onBoard(f func(context.Context, *operation, *preempt.Board) error) func(context.Context, *operation) error {
	return func(ctx context.Context, o *operation) error {
		board, err := o.node.runner.Board()
		if err != nil {
			return err
		}
		return f(ctx, o, board)
	}
}

func park(ctx context.Context, o *operation, b *preempt.Board) (err error) {
	o.reply.Parked, err = b.Park(ctx, o.Preempt)
	return err
}

func unpark(_ context.Context, o *operation, b *preempt.Board) error {
	b.Release(o.Preempt.ID)
	return nil
}

func checkPreempt(_ context.Context, o *operation, b *preempt.Board) error { return b.Check(o.Preempt) }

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

func restart(ctx context.Context, o *operation, c *supervisor.Control) error {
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
	return o.failed("restart "+o.node.Name+" as "+o.As.Program.Name, err)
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

func awaitDebugger(ctx context.Context, o *operation, c *supervisor.Control) error {
	return o.node.runner.AwaitDebugger(ctx, c)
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

func changeClock(_ context.Context, o *operation) (err error) {
	s := o.node.supervisor
	switch {
	case o.Clock.Check != nil:
		err = clock.Check(*o.Clock.Check, s.PID())
	case o.Clock.Set != nil:
		err = s.SetClock(*o.Clock.Set)
	}
	o.reply.Clock = s.Clock().Status()
	return err
}

func setFailpoint(ctx context.Context, o *operation) error {
	err := o.node.supervisor.Do(func(c *supervisor.Control) error {
		points, err := o.node.runner.Failpoints()
		if err != nil {
			return err
		}
		return points.Set(ctx, c, o.Name, o.Terms)
	})
	return o.failed("set failpoint "+o.Name+" of "+o.node.Name, err)
}

func failpointHits(ctx context.Context, o *operation) error {
	points, err := o.node.runner.Failpoints()
	if err == nil {
		o.reply.Hits = points.Hits(ctx, o.node.supervisor, o.Name)
	}
	return err
}

func failpointNames(ctx context.Context, o *operation) error {
	return o.node.supervisor.TryDo(func(c *supervisor.Control) error {
		points, err := o.node.runner.Failpoints()
		if err == nil {
			o.reply.Names, err = points.Names(ctx, c)
		}
		return err
	})
}

func powerOff(o *operation) error {
	return o.node.supervisor.Do(func(c *supervisor.Control) (err error) {
		o.reply.Lost, err = c.PowerOff("powered off by the test", o.Seed)
		return err
	})
}

func setDiskFaults(o *operation) error { return o.node.supervisor.SetDiskFaults(o.DiskFaults) }

func diskHits(o *operation) (err error) {
	o.reply.Hits, err = o.node.Disk.Hits(o.Fault)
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
		if crash.Fault == o.Fault {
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
