package fault

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// This file has the restart policy that schedules, searches and workloads share.

// An Exit says why a node is down.
type Exit int

// The kinds of Exit.
const (
	NoExit       Exit = iota // it is running, or has never been started
	ExitByOp                 // an op has killed or stopped it
	ExitByFault              // a trigger or a failpoint terminated it, or it exited because of a faulty disk
	ExitByCrash              // it has crashed, which is going to fail the test
	ExitOfItsOwn             // it has finished, or it crashed and the test saw the crash, which the test may have intended
)

// Exit returns why a node is down.
func (in *Injector) Exit(name string) Exit { return in.cluster.Exit(in.topology().index[name]) }

// NeedsRestart reports whether a node is down, and should run again once the faults are over. That includes a crashed node, so
// that the test fails because of the crash, and not after a long wait for the node. A node with ExitOfItsOwn stays down, unless a
// fault may have caused the exit.
func (in *Injector) NeedsRestart(name string) bool {
	switch in.Exit(name) {
	case NoExit:
		return false
	case ExitOfItsOwn:
		return slices.ContainsFunc(in.Applied(), func(a Applied) bool { return a.mayEnd() && a.Op.Nodes[0] == name })
	}
	return true
}

// mayEnd reports whether an op may have made a process exit, sooner or later.
func (a Applied) mayEnd() bool {
	lifeCycle := LifeCycleOf(a.Op.Kind)
	hitsTell := a.Op.Kind != PowerOff && a.Op.Kind != Failpoint
	return lifeCycle.Holds() && (a.Hits != 0 || !hitsTell)
}

// AwaitExit returns true when a node's current process has exited, or false when ctx ends. Unlike
// dist.Node.Wait, it excuses no crash.
func (in *Injector) AwaitExit(ctx context.Context, name string) bool {
	return in.cluster.AwaitExit(ctx, in.topology().index[name]) == nil
}

// Lost returns the error that explains why a node is down: a *dist.LostError, unless its owner cannot be asked.
// The test does not count as having noticed the exit.
func (in *Injector) Lost(ctx context.Context, name string) error {
	return in.cluster.Lost(ctx, in.topology().index[name])
}

// LogFile returns the name of a node's log; "" if it has none.
func (in *Injector) LogFile(name string) string {
	if in.cluster.LogFile == nil {
		return ""
	}
	return in.cluster.LogFile(in.topology().index[name])
}

// Servers returns the names of the nodes that run a program, or serve a function. Any other node would do nothing after a
// restart.
func (in *Injector) Servers() (names []string) {
	for i, n := range in.cluster.Nodes {
		if n.Program != "" || in.cluster.Serves(i) {
			names = append(names, n.Name)
		}
	}
	return names
}

// Spares returns the names of the embedded nodes that have no server, although another node has one.
func (in *Injector) Spares() (names []string) {
	servers := in.Servers()
	for _, n := range in.cluster.Nodes {
		if n.IsEmbedded && servers != nil && !slices.Contains(servers, n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}

// Quiet returns an Injector that leaves its errors to the caller, without logging them.
func (in *Injector) Quiet() *Injector {
	return in.Logging(Log{T: noTest{}, Logf: in.log.Logf, Fail: func(error) {}})
}

// Restart restarts a node, on any goroutine. It logs no error, and returns nil instead of an excused error.
func (in *Injector) Restart(ctx context.Context, name string) error {
	_, err := in.Quiet().Apply(ctx, Op{Kind: Restart, Nodes: []string{name}})
	return UnlessExcused(err)
}

// Fail fails the test with an error of Restart or of a Quiet Injector, as Apply would have.
func (in *Injector) Fail(err error) {
	if in.log.T.Helper(); in.log.Fail != nil {
		in.log.Fail(err)
	}
}

// Revive calls restart concurrently for each named node that needs a restart: a node may be unable to become ready without the
// others.
func (in *Injector) Revive(names []string, restart func(name string) error) error {
	in.log.T.Helper()
	down := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !in.NeedsRestart(name) })
	errs := make([]error, len(down))
	in.Concurrently(down, func(i int) { errs[i] = restart(down[i]) })
	return errors.Join(errs...)
}

// KeepUp is like Revive, but waits for the next exit of each node, until ctx ends or stop is called: a fault may make a node exit
// long after it has been undone. A node that an op has killed or stopped is left to the code that applied the op. stop waits for
// the restarts, and returns their errors.
func (in *Injector) KeepUp(ctx context.Context, names []string, restart func(name string) error) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	errs := make([]error, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() {
			if !in.AwaitExit(ctx, name) {
				return
			}
			node := in.topology().index[name]
			in.lock(lane{Process, node})() // an op may be restarting it
			if in.cluster.Exit(node) != ExitByOp && in.NeedsRestart(name) {
				errs[i] = restart(name)
			}
		})
	}
	return func() error {
		cancel()
		wg.Wait()
		return errors.Join(errs...)
	}
}
