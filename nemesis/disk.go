package nemesis

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/plural"
	"github.com/distkit/dist/internal/private"
)

// PowerOff takes the power of nodes: they lose what they had written and not synced. A restart
// undoes it, followed by Options.Started. See [dist.Node.PowerOff].
func PowerOff(v Victims) Fault {
	return on("power off", v, func(ctx context.Context, s *Scene, n *dist.Node) error {
		s.T.Helper()
		_, err := private.Get(n).Seeded(s.seeds).Apply(ctx, fault.Op{Kind: fault.PowerOff, Nodes: []string{n.Name()}})
		return err
	}, restart, fault.Op{Kind: fault.PowerOff})
}

// KillAt kills nodes just before one of their next writes or syncs, which is drawn from the first
// within. See [dist.Disk.At]. When it is undone, the nodes that have got there are restarted, followed
// by Options.Started, and the others go on.
//
// If a schedule does that in several rounds, and no node ever gets there, the test fails.
func KillAt(within int, v Victims) Fault { return at("kill", fault.KillAt, within, v) }

// PowerOffAt is [KillAt] with a power failure.
func PowerOffAt(within int, v Victims) Fault { return at("power off", fault.PowerOffAt, within, v) }

func at(what, kind string, within int, v Victims) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		if within < 1 {
			return Strike{}, fmt.Errorf("%s within %d file operations: pass at least 1", what, within)
		}
		args := fault.Args{At: 1 + s.Rand.Int64N(int64(within))}
		var armed sync.Map // by node
		return on(fmt.Sprintf("at file operation %d %s", args.At, what), v,
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				a, err := private.Get(n).Seeded(s.seeds).Apply(ctx, fault.Op{Kind: kind, Nodes: []string{n.Name()}, Args: args, Overlay: true})
				if err != nil {
					return err
				}
				if armed.Store(n, a.Op); s.armed != nil {
					s.armed(fmt.Sprintf("the trigger to %s within %s", what, plural.Of(within, "file operation")), a.Op)
				}
				return nil
			},
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				stored, ok := armed.Load(n)
				if !ok {
					return nil
				}
				op, in := stored.(fault.Op), private.Get(n)
				if _, err := in.Apply(ctx, op.Undo()); err != nil {
					return err
				}
				if slices.ContainsFunc(in.Applied(), func(a fault.Applied) bool { return a.Op.ID == op.ID && a.Hits > 0 }) {
					return s.Restart(ctx, n)
				}
				return nil
			}, fault.Op{Kind: kind, Args: args}).Plan(s)
	})
}

// Reorder lets the power failures of a fault keep some of what was not synced:
// Reorder(PowerOff(Any)). It applies to the nodes that f takes, or to all if a fault of your own takes
// none. See [dist.Disk.Reorder].
func Reorder(f Fault) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		_, ours := f.(builtin)
		if s.trial && !ours {
			return Strike{}, nil
		}
		free := s.Free()
		strike, err := f.Plan(s)
		if err != nil {
			return strike, err
		}
		nodes := slices.DeleteFunc(slices.Clone(free), func(n *dist.Node) bool { return !s.taken[n.Name()] })
		if len(nodes) == 0 && !ours {
			nodes = free
		}
		var ops []fault.Op
		for _, n := range nodes {
			ops = append(ops, fault.Op{Kind: fault.DiskReorder, Nodes: []string{n.Name()}})
		}
		planned := func(strike Strike) Fault { return builtin(func(*Scene) (Strike, error) { return strike, nil }) }
		return Together(planned(s.overlay("reorder writes", s.Cluster, ops...)), planned(strike)).Plan(s)
	})
}

// DiskFull leaves no room on the disks of nodes. When it is undone, nodes that have ended are
// restarted, followed by Options.Started. So are those that exit while Options.After runs.
func DiskFull(v Victims) Fault {
	return onDisk("fill the disk of", v, fault.DiskFull, fault.Args{})
}

// DiskFail has writes and syncs of nodes fail with an error such as syscall.EIO. When it is undone,
// the nodes are restarted, followed by Options.Started: hardly any program goes on after that.
func DiskFail(errno syscall.Errno, v Victims) Fault {
	return onDisk(fmt.Sprintf("fail with %q the disk of", errno.Error()), v, fault.DiskFail, fault.Args{Errno: errno})
}

// DiskFailSyncs is [DiskFail] for syncs alone. Writes succeed, so a program that ignores the error
// of fsync acknowledges data that a later [PowerOff] loses.
func DiskFailSyncs(errno syscall.Errno, v Victims) Fault {
	return onDisk(fmt.Sprintf("fail with %q the syncs of", errno.Error()), v, fault.DiskFail, fault.Args{Errno: errno, Syncs: true})
}

// DiskSlow has each read, write and sync of nodes take longer.
func DiskSlow(delay time.Duration, v Victims) Fault {
	return onDisk(fmt.Sprintf("slow down by %v the disk of", delay), v, fault.DiskSlow, fault.Args{Delay: delay})
}

// onDisk returns a fault of some nodes' disks.
func onDisk(what string, v Victims, kind string, args fault.Args) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		var strikes sync.Map // by node
		var mu sync.Mutex
		return on(what, v,
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				strike := s.overlay(what, n, fault.Op{Kind: kind, Nodes: []string{n.Name()}, Args: args})
				strikes.Store(n, strike)
				return strike.Do(ctx)
			},
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				strike, done := strikes.Load(n)
				if !done {
					return nil
				}
				if err := strike.(Strike).Undo(ctx); err != nil || kind == fault.DiskSlow {
					return err
				}
				if kind == fault.DiskFail || !n.Running() {
					return s.Restart(ctx, n)
				}
				mu.Lock()
				defer mu.Unlock()
				s.mayExit = append(s.mayExit, n)
				return nil
			}, fault.Op{Kind: kind, Args: args}).Plan(s)
	})
}
