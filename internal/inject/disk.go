package inject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/cluster"
	"github.com/distkit/dist/runtime/volume"
)

// disks executes the ops on a node's disk.
type disks struct {
	lease Lease

	mu     sync.Mutex
	faulty map[int]bool // by node
}

// diskFault translates an active op for the file system.
func diskFault(op fault.Op) volume.Fault {
	a := op.Args
	f := volume.Fault{ID: op.ID, Files: a.Files}
	if a.Reads {
		f.Ops |= volume.Read
	}
	if a.Writes {
		f.Ops |= volume.Write
	}
	if a.Syncs {
		f.Ops |= volume.Sync
	}
	switch op.Kind {
	case fault.DiskFull:
		f.Full = true
	case fault.DiskFail:
		f.Errno, f.Ops = a.Errno, cmp.Or(f.Ops, volume.Write|volume.Sync)
	case fault.DiskSlow:
		f.Delay = a.Delay
	}
	return f
}

func (d *disks) Execute(_ context.Context, c fault.Change) (r fault.Result, err error) {
	node, id := c.Node(), c.Op.ID
	var faults []volume.Fault
	for _, op := range c.After.On(fault.Disk, node) {
		faults = append(faults, diskFault(op))
	}
	err = d.lease.onDisk(func(own *cluster.Hold) error {
		r.Count = func() int64 { return own.DiskHits(node, id) }
		return own.SetDiskFaults(node, faults)
	})
	if err != nil {
		return r, failed(c, err)
	}
	state, _ := d.lease.state(node)
	r.PID = state.PID
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faulty == nil {
		d.faulty = make(map[int]bool)
	}
	d.faulty[node] = faults != nil
	return r, nil
}

func (d *disks) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var errs []error
	for node, faulty := range d.faulty {
		if !faulty {
			continue
		}
		if err := d.lease.onDisk(func(own *cluster.Hold) error { return own.SetDiskFaults(node, nil) }); err != nil {
			errs = append(errs, fmt.Errorf("the disk of %s has its faults still: %w", d.lease.Info().Nodes[node].Name, err))
		}
	}
	return errors.Join(errs...)
}

// onDisk calls f if this process owns the cluster: no other cluster has disks.
func (l Lease) onDisk(f func(*cluster.Hold) error) error {
	err := cluster.ErrNoDisks
	if own, ok := l.Lease.(*cluster.Hold); ok {
		err = f(own)
	}
	if errors.Is(err, cluster.ErrNoDisks) {
		return fmt.Errorf("%w: run go generate; if that does not help, distgen cannot see the call, because it goes through an interface or a function value: name the method in the test: _ = (*dist.Node).PowerOff", err)
	}
	return err
}
