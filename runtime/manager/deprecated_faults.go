package manager

import (
	"context"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/disk/volume"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/fault"
)

// This file has the fault methods of released versions of this package. Each builds an op, as package dist does.

func (l *Lease) apply(ctx context.Context, op fault.Op) error {
	_, err := l.faults.Apply(ctx, op)
	return err
}

func (l *Lease) names(places ...int) (names []string) {
	for _, p := range places {
		names = append(names, l.name(p))
	}
	return names
}

func (n *Node) apply(ctx context.Context, kind string, args fault.Args) error {
	return n.lease.apply(ctx, fault.Op{Kind: kind, Nodes: []string{n.Name()}, Args: args})
}

// Kill kills the node with SIGKILL.
//
// Deprecated: Use dist.Node.Kill.
func (n *Node) Kill() error { return n.apply(context.Background(), fault.Kill, fault.Args{}) }

// Stop stops the node gracefully.
//
// Deprecated: Use dist.Node.Stop.
func (n *Node) Stop(ctx context.Context) error { return n.apply(ctx, fault.Stop, fault.Args{}) }

// Restart starts the node again.
//
// Deprecated: Use dist.Node.Restart.
func (n *Node) Restart(ctx context.Context) error { return n.apply(ctx, fault.Restart, fault.Args{}) }

// Pause stops the node by SIGSTOP.
//
// Deprecated: Use dist.Node.Pause.
func (n *Node) Pause() error { return n.apply(context.Background(), fault.Pause, fault.Args{}) }

// Resume resumes a paused node.
//
// Deprecated: Use dist.Node.Resume.
func (n *Node) Resume() error { return n.apply(context.Background(), fault.Resume, fault.Args{}) }

// RestartAs restarts the node as another program of the configuration.
//
// Deprecated: Use dist.Node.RestartAs.
func (n *Node) RestartAs(ctx context.Context, name string) error {
	return n.apply(ctx, fault.RestartAs, fault.Args{Program: name})
}

// Failpoint sets a failpoint of the node's program.
//
// Deprecated: Use dist.Node.Failpoint.
func (n *Node) Failpoint(ctx context.Context, name, terms string) error {
	return n.apply(ctx, fault.Failpoint, fault.Args{Name: name, Terms: terms})
}

// PowerOff terminates the node as a power failure does, and returns what was undone.
//
// Deprecated: Use dist.Node.PowerOff.
func (n *Node) PowerOff(ctx context.Context) (volume.Lost, error) {
	if err := n.apply(ctx, fault.PowerOff, fault.Args{}); err != nil {
		return volume.Lost{}, err
	}
	return n.Lost(), nil
}

// FailDisk gives the node's disk one more fault.
//
// Deprecated: Use dist.Node.Disk.
func (n *Node) FailDisk(op string, f volume.Fault) (err error) {
	has := func(o volume.Op) bool { return f.Ops == 0 || f.Ops&o != 0 }
	args := fault.Args{Files: f.Files, Reads: has(volume.Read), Writes: has(volume.Write), Syncs: has(volume.Sync), Errno: f.Errno, Delay: f.Delay}
	add := func(kind string, wanted bool) {
		if wanted && err == nil {
			err = n.apply(context.Background(), kind, args)
		}
	}
	add(fault.DiskFail, f.Errno != 0)
	add(fault.DiskFull, f.Full)
	add(fault.DiskSlow, f.Delay > 0)
	return err
}

// HealDisk ends all faults of the node's disk.
//
// Deprecated: Use dist.Disk.Heal.
func (n *Node) HealDisk(op string) error {
	return n.apply(context.Background(), fault.DiskHeal, fault.Args{})
}

// RecordFault records a fault that was injected into a node.
//
// Deprecated: Faults record themselves.
func (l *Lease) RecordFault(what, node, text string, began time.Time, err error) {
	l.recordDone(events.Event{Kind: events.Fault, Node: node, What: what, Text: text}, began, err)
}

// Partition splits the nodes with the indexes in among, or all nodes if among is nil, into sides.
//
// Deprecated: Use dist.Cluster.Partition.
func (l *Lease) Partition(among []int, sides [][]int) error {
	op := fault.Op{Kind: fault.Partition, Nodes: l.names(among...)}
	for _, side := range sides {
		op.Sides = append(op.Sides, l.names(side...))
	}
	return l.apply(context.Background(), op)
}

// Isolate cuts a node off from the nodes with the indexes in among, or from all nodes if among is nil.
//
// Deprecated: Use dist.Cluster.Isolate.
func (l *Lease) Isolate(node int, among []int) error {
	return l.apply(context.Background(), fault.Op{Kind: fault.Isolate, Nodes: l.names(node), Peers: l.names(among...)})
}

// Heal ends the faults of the network between the nodes with the indexes in among, or between all nodes if among is nil.
//
// Deprecated: Use dist.Cluster.Heal.
func (l *Lease) Heal(among []int) error {
	return l.apply(context.Background(), fault.Op{Kind: fault.Heal, Nodes: l.names(among...)})
}

// A Link is the traffic between nodes, in one direction or in both.
//
// Deprecated: Use dist.Link.
type Link struct {
	lease *Lease
	op    fault.Op
}

// Link returns the link from some nodes to others.
//
// Deprecated: Use dist.Cluster.Links.
func (l *Lease) Link(from, to []int) *Link {
	return &Link{l, fault.Op{Nodes: l.names(from...), Peers: l.names(to...)}}
}

// Both returns the link in both directions.
func (k *Link) Both() *Link {
	both := *k
	both.op.Both = true
	return &both
}

// String is "node-1 → node-2", or "node-1 ↔ node-2" for both directions.
func (k *Link) String() string { return k.op.Subject() }

func (k *Link) apply(kind string, args fault.Args) error {
	op := k.op
	op.Kind, op.Args = kind, args
	if len(op.Peers) == 0 {
		return fmt.Errorf("link: %w", fault.ErrEmptyLink)
	}
	return k.lease.apply(context.Background(), op)
}

// Cut stops all traffic on the link.
func (k *Link) Cut() error { return k.apply(fault.Cut, fault.Args{}) }

// Sever is like Cut, but resets the link's connections when it ends.
func (k *Link) Sever() error { return k.apply(fault.Sever, fault.Args{}) }

// Heal ends the faults of the link.
func (k *Link) Heal() error { return k.apply(fault.Heal, fault.Args{}) }

// Delay makes everything arrive later.
func (k *Link) Delay(delay, jitter time.Duration) error {
	return k.apply(fault.Delay, fault.Args{Delay: delay, Jitter: jitter})
}

// Bandwidth limits how many bytes arrive in a second.
func (k *Link) Bandwidth(bytes int64) error { return k.apply(fault.Bandwidth, fault.Args{Rate: bytes}) }

// Loss drops a fraction of the packets. It returns the DIST_SEED that drops the same packets again.
func (k *Link) Loss(fraction float64) (seed uint64, err error) {
	if err := k.apply(fault.Loss, fault.Args{Fraction: fraction}); err != nil {
		return 0, err
	}
	return seedOf(k.lease.Test())
}

// Reset resets the connections between the two nodes, and returns their number.
func (k *Link) Reset() (int, error) {
	op := k.op
	op.Kind = fault.Reset
	a, err := k.lease.faults.Apply(context.Background(), op)
	return int(a.Hits), err
}
