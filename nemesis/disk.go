package nemesis

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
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
