package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/text/plural"
)

// PowerOff kills the targets and discards their unsynced writes. It is undone by a restart,
// followed by Options.Started. See [dist.Node.PowerOff].
func PowerOff(v Victims) Fault {
	return onNodes("power off", v, fault.Op{Kind: fault.PowerOff})
}

// KillAt kills each target just before its k-th next write or sync, for a random k from 1 to within. A target that
// does not get that far is killed at the end of the round. The fault is undone by a restart, followed by
// Options.Started. See [dist.Disk.At].
//
// The test fails if the trigger never fires because the parameter within is far too large: in no round
// has a target performed a tenth as many operations.
func KillAt(within int, v Victims) Fault { return at("kill", fault.KillAt, within, v) }

// PowerOffAt is like [KillAt], but the node loses power, and with it the data that it has not synced.
func PowerOffAt(within int, v Victims) Fault {
	return at("power off", fault.PowerOffAt, within, v)
}

func at(what, kind string, within int, v Victims) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		if within < 1 {
			return Strike{}, misuse.Errorf("%s within %d file operations: pass at least 1", what, within)
		}
		args := fault.Args{At: 1 + s.Rand.Int64N(int64(within))}
		var armed sync.Map // maps each node to its armed op
		return on(fmt.Sprintf("at file operation %d %s", args.At, what), v,
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				op, err := s.apply(ctx, n, fault.Op{Kind: kind, Args: args, Overlay: true})
				if err == nil {
					armed.Store(n, op)
				}
				return err
			},
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				stored, ok := armed.Load(n)
				if !ok {
					return nil
				}
				op, in := stored.(fault.Op), private.Get(n).Seeded(s.seeds)
				if _, err := in.Apply(ctx, op.Undo()); err != nil {
					return err
				}
				seen, fired := in.Progress(op.ID)
				switch {
				case fired:
					seen = int64(within)
				case !n.Running() || sleep.HasEnded(s.Context): // the node did not have a whole round to reach the operation
					return nil
				default:
					in.Logf(n.Name(), "%s did not reach file operation %d in this round: %s it now instead", n.Name(), args.At, what)
					if _, err := in.Apply(ctx, fault.Op{Kind: fault.LifeCycleOf(kind).Unarmed, Nodes: op.Nodes}); err != nil {
						return err
					}
				}
				if s.schedule != nil {
					s.schedule.noteReach(reach{what, within}, seen)
				}
				return s.Restart(ctx, n)
			}, fault.Op{Kind: kind, Args: args}).Plan(s)
	})
}

// A reach identifies a KillAt or PowerOffAt fault by its name and its within argument.
type reach struct {
	what   string
	within int
}

func (s *schedule) noteReach(r reach, seen int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reaches[r] = max(s.reaches[r], seen)
}

// outOfReach returns an error for each trigger that never fired, and that would not have fired for almost any
// random k. Bad luck alone must not fail a test.
func (s *schedule) outOfReach() error {
	var errs []error
	for r, most := range s.reaches {
		if 10*most < int64(r.within) {
			errs = append(errs, fmt.Errorf("nemesis: the trigger to %s within %s never fired, and no node made more than %d in a round: lower within, or run a workload that writes more in Options.During",
				r.what, plural.Of(r.within, "file operation"), most))
		}
	}
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(errs...)
}

// Reorder makes the power failures in f keep some unsynced writes, as in Reorder(PowerOff(Any)). It applies to f's
// targets. If f is a custom fault that does not call [Scene.Take], it applies to all nodes that no other fault of
// the round has taken. It rejects a built-in fault without a power failure. See [dist.Disk.Reorder].
func Reorder(f Fault) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		if s.skips(f) {
			return Strike{}, nil
		}
		_, ours := f.(builtin)
		free, earlier := s.Free(), len(s.needs)
		strike, err := f.Plan(s)
		if err != nil {
			return strike, err
		}
		losesPower := func(op fault.Op) bool { return fault.LifeCycleOf(op.Kind).LosesPower }
		if s.dryRun && !s.blind && !slices.ContainsFunc(slices.Concat(s.needs[earlier:]...), losesPower) {
			return Strike{}, misuse.Errorf("reorder writes: that has no effect without a power failure: pass PowerOff or PowerOffAt to Reorder")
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

// DiskFull fills the targets' disks. When it is undone, targets that have exited are restarted, followed by
// Options.Started. So are targets that exit while Options.After runs.
func DiskFull(v Victims) Fault {
	return onNodes("fill the disk of", v, fault.Op{Kind: fault.DiskFull})
}

// DiskFail makes the targets' writes and syncs fail with errno, such as syscall.EIO. Few programs
// recover from that, so undoing it also restarts them, followed by Options.Started.
func DiskFail(errno syscall.Errno, v Victims) Fault {
	return onNodes(fmt.Sprintf("fail with %q the disk of", errno.Error()), v, fault.Op{Kind: fault.DiskFail, Args: fault.Args{Errno: errno}})
}

// DiskFailSyncs is [DiskFail] for syncs alone. Writes succeed, so a program that ignores the error
// of fsync acknowledges data that a later [PowerOff] loses.
func DiskFailSyncs(errno syscall.Errno, v Victims) Fault {
	return onNodes(fmt.Sprintf("fail with %q the syncs of", errno.Error()), v, fault.Op{Kind: fault.DiskFail, Args: fault.Args{Errno: errno, Syncs: true}})
}

// DiskSlow delays every read, write and sync of the targets.
func DiskSlow(delay time.Duration, v Victims) Fault {
	return onNodes(fmt.Sprintf("slow down by %v the disk of", delay), v, fault.Op{Kind: fault.DiskSlow, Args: fault.Args{Delay: delay}})
}
