package inject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/fusermount"
)

// disks executes the ops on a node's disk.
type disks struct {
	lease Lease

	mu        sync.Mutex
	faulty    map[int]bool     // by node
	matched   map[string]bool  // patterns that have selected a file
	unmatched map[string][]int // the other patterns, with the nodes that they were used on
}

// relativePattern makes a pattern that starts with a node's directory relative to it. It returns "" for a pattern that stands for
// the whole directory.
func relativePattern(pattern, dir string) string {
	if path.IsAbs(pattern) {
		resolved, _ := filepath.EvalSymlinks(dir) // as the node's getcwd returns it
		if layout, ok := fusermount.LayoutOf(dir); ok {
			resolved = layout.RealDisk()
		}
		for _, prefix := range []string{dir, resolved} {
			if rest, ok := strings.CutPrefix(path.Clean(pattern)+"/", prefix+"/"); ok && prefix != "" {
				pattern = "./" + strings.TrimSuffix(rest, "/")
				break
			}
		}
	}
	if path.Clean(pattern) == "." {
		return ""
	}
	return pattern
}

// diskFault translates an active op for the file system.
func diskFault(op fault.Op, dir string) volume.Fault {
	a := op.Args
	f := volume.Fault{ID: op.ID, Files: relativePattern(a.Files, dir)}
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
	case fault.DiskReorder:
		f.Reorder = true
	case fault.KillAt, fault.PowerOffAt:
		f.At, f.Point, f.Ops = a.At, a.Point, cmp.Or(f.Ops, volume.Write|volume.Sync)
		f.PowerOff, f.Seed = op.Kind == fault.PowerOffAt, op.Seed
	}
	return f
}

func (d *disks) Execute(_ context.Context, c fault.Change) (r fault.Result, err error) {
	node, id := c.Node(), c.Op.ID
	dir := d.lease.Info.Nodes[node].Dir
	var faults []volume.Fault
	for _, op := range c.After.On(fault.Disk, node) {
		faults = append(faults, diskFault(op, dir))
	}
	r.Count = func() int64 { return d.lease.diskHits(node, id) }
	if c.Op.Kind == fault.KillAt || c.Op.Kind == fault.PowerOffAt {
		t := trigger{d.lease, node, id}
		r.Trigger, r.Count = t, t.hits
	}
	reply, err := d.lease.onDisk(lease.Op{Kind: lease.SetDiskFaults, Node: node, DiskFaults: faults})
	if err != nil {
		return r, failed(c, err)
	}
	r.PID = reply.State.PID
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faulty == nil {
		d.faulty, d.matched, d.unmatched = make(map[int]bool), make(map[string]bool), make(map[string][]int)
	}
	d.faulty[node] = faults != nil
	if p := relativePattern(c.Op.Args.Files, dir); p != "" && !d.matched[p] {
		if !slices.Contains(d.unmatched[p], node) {
			d.unmatched[p] = append(d.unmatched[p], node)
		}
		d.checkPattern(p) // check now as well: the test may remove the file before the node has accessed it
	}
	return r, nil
}

// checkPattern returns an error unless a pattern has matched a file so far. A match on one of the nodes that it was used on is
// enough: it is often chance which replica writes a snapshot. d.mu is held.
func (d *disks) checkPattern(pattern string) error {
	var found []string
	for _, node := range d.unmatched[pattern] {
		name := d.lease.Info.Nodes[node].Name
		r, err := d.lease.onDisk(lease.Op{Kind: lease.DiskMatch, Node: node, Name: pattern})
		if err != nil {
			return fmt.Errorf("check whether Files(%q) matched a file of %s: %w", pattern, name, err)
		}
		if d.matched[pattern] = r.Found; r.Found {
			delete(d.unmatched, pattern)
			return nil
		}
		found = append(found, name+" had "+cmp.Or(strings.Join(r.Names, ", "), "no files"))
	}
	return fault.Missed(fmt.Errorf("Files(%q) matched no file at any point in the test, so its disk fault tested nothing: correct the pattern (one with a slash starts at the node's directory), or run until the file exists; %s", pattern, strings.Join(found, "; ")))
}

func (d *disks) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var errs []error
	for node, faulty := range d.faulty {
		if !faulty {
			continue
		}
		if _, err := d.lease.onDisk(lease.Op{Kind: lease.SetDiskFaults, Node: node}); err != nil {
			errs = append(errs, fmt.Errorf("the disk of %s still has its faults: %w", d.lease.Info.Nodes[node].Name, err))
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(d.unmatched)) {
		errs = append(errs, d.checkPattern(pattern))
	}
	return errors.Join(errs...)
}

// onDisk executes an operation that needs a disk, and says what to do if the nodes have none.
func (l Lease) onDisk(op lease.Op) (lease.Reply, error) {
	r, err := l.Do(context.Background(), op)
	return r, withDiskRemedy(err)
}

func withDiskRemedy(err error) error {
	if errors.Is(err, lease.ErrNoDisks) {
		return fault.Unprepared(fmt.Errorf("%w: run go generate; if that does not help, distgen cannot see the call, because it goes through an interface or a function value: name the method in the test: _ = (*dist.Node).PowerOff", err))
	}
	return err
}

func (l Lease) diskHits(node, id int) int64 {
	return l.Hits(context.Background(), lease.Op{Kind: lease.DiskHits, Node: node, ID: id})
}

// diskNames returns some of the names that a node's disk has had, the shallowest first.
func (l Lease) diskNames(node int) ([]string, error) {
	r, err := l.onDisk(lease.Op{Kind: lease.DiskMatch, Node: node, Name: "/"}) // this pattern matches nothing
	return r.Names, err
}
