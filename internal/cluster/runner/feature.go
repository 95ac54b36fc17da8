package runner

import (
	"context"
	"errors"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/launch"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

// A feature attaches to the processes of a node of either kind. To add one, implement this, and list it in newFeatures.
type feature interface {
	// prepare changes how the node's next process starts.
	prepare(context.Context, *startup) error
	// attach is called when a process is ready. An error leaves it running.
	attach(context.Context, *supervisor.Process) error
	// stopping is called before a graceful stop, and done after it.
	stopping() (done func())
	// do executes an operation, if that is one of the feature's.
	do(context.Context, *supervisor.Supervisor, lease.Op, *lease.Reply) (isOwn bool, _ error)
	// taint says why the process cannot serve another test: "a test had changed its clock". It is "" if it can.
	taint() string
	// restore undoes what a test has done, as far as is needed for a new process to replace p. p may have exited.
	restore(ctx context.Context, p *supervisor.Process)
	// close releases what the feature holds, when the node is removed.
	close()
}

// A startup is what features know of a start, and may change.
type startup struct {
	program    *program.Spec       // nil for the test binary
	executable *program.Executable // nil if the node runs the executable of this process, or is embedded
	env        []string
	options    launch.Options
	ended      []func(engine.Node) // called after the start, with nil if it has not created a process
}

func (s *startup) end(p engine.Node) {
	for _, f := range s.ended {
		f(p)
	}
}

// passive has the methods of a feature that does nothing.
type passive struct{}

func (passive) prepare(context.Context, *startup) error           { return nil }
func (passive) attach(context.Context, *supervisor.Process) error { return nil }
func (passive) stopping() (done func())                           { return func() {} }
func (passive) taint() string                                     { return "" }
func (passive) restore(context.Context, *supervisor.Process)      {}
func (passive) close()                                            {}

func (passive) do(context.Context, *supervisor.Supervisor, lease.Op, *lease.Reply) (bool, error) {
	return false, nil
}

// features has the features of a node, and is the part of a [Runner] that both kinds share.
type features struct {
	all        []feature
	failpoints *failpoints
	assertions *assertions
	debugger   *debugger
}

// newFeatures returns the features of a node, whose assertions go to a collector.
func newFeatures(n *Node, collector *antithesis.Collector) *features {
	f := &features{
		failpoints: &failpoints{node: n, spec: program.Spec{Program: n.Group.Program}},
		assertions: &assertions{node: n, output: collector.Output()},
		debugger:   &debugger{node: n},
	}
	f.all = []feature{new(nodeClock), f.failpoints, &preemption{node: n}, f.assertions, f.debugger}
	return f
}

func (f *features) prepare(ctx context.Context, s *startup) error {
	for _, one := range f.all {
		if err := one.prepare(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// Attach implements [supervisor.Runner].
func (f *features) Attach(ctx context.Context, p *supervisor.Process) error {
	for _, one := range f.all {
		if err := one.attach(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

func (f *features) stopping() (done func()) {
	var all []func()
	for _, one := range f.all {
		all = append(all, one.stopping())
	}
	return func() {
		for _, done := range all {
			done()
		}
	}
}

// Do implements [Runner].
func (f *features) Do(ctx context.Context, s *supervisor.Supervisor, op lease.Op, r *lease.Reply) error {
	for _, one := range f.all {
		if isOwn, err := one.do(ctx, s, op, r); isOwn {
			return err
		}
	}
	return errors.ErrUnsupported
}

// Taint implements [Runner].
func (f *features) Taint() string {
	for _, one := range f.all {
		if why := one.taint(); why != "" {
			return why
		}
	}
	return ""
}

// Assertions implements [Runner].
func (f *features) Assertions(ctx context.Context) ([]antithesis.Assertion, error) {
	return f.assertions.update(ctx).Take()
}

func (f *features) restore(ctx context.Context, p *supervisor.Process) {
	for _, one := range f.all {
		one.restore(ctx, p)
	}
}

func (f *features) close() {
	for _, one := range f.all {
		one.close()
	}
}
