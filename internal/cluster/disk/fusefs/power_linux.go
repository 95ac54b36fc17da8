package fusefs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/cluster/disk/volume"
)

// PowerOff rolls the directory back to what a real disk would hold after a power failure at this
// moment. Existing connections can no longer make changes. Where several outcomes are possible,
// seed chooses one.
func (d *Disk) PowerOff(seed uint64) (volume.Lost, error) { return d.powerOff(seed, d.reordering()) }

// powerOff implements PowerOff. reorder holds the IDs of the active reordering faults; if there are
// any, some unsynced changes survive.
func (d *Disk) powerOff(seed uint64, reorder []int) (volume.Lost, error) {
	d.power.Lock()
	defer d.power.Unlock()
	d.epoch++
	var (
		lost volume.Lost
		errs []error
	)
	if err := d.followRoot(); errors.Is(err, unix.ENOENT) {
		d.abandon()
	} else if err != nil {
		return lost, err
	}
	d.reconcileAll()
	lost.Kept, d.kept = d.kept, nil
	last, keep := d.last, 0
	var order *durable.Reordering
	if reorder != nil {
		order, last = d.newReordering(seed), lastWrite{}
		keep, _ = slices.BinarySearchFunc(d.names, order.Cut, func(c change, cut tick) int { return cmp.Compare(c.at, cut) })
	}
	d.last, d.powerless = lastWrite{}, false
	names := d.names[keep:]
	d.names = d.names[:keep]
	for _, c := range slices.Backward(names) {
		what := c.what()
		lost.Names = append(lost.Names, what)
		if err := d.with(c.undo, c.uses...); err != nil && err != unix.ESTALE { // removed from outside
			errs = append(errs, fmt.Errorf("undo %s: %w", what, err))
		}
	}
	slices.Reverse(lost.Names)
	for _, c := range d.names {
		lost.Survived = append(lost.Survived, c.what())
	}
	d.commit()
	var resized, survived []string
	for _, n := range d.unsynced() {
		name := d.name(n)
		err := d.with(func() error {
			var st unix.Stat_t
			if err := unix.Fstat(n.fd, &st); err != nil || st.Nlink == 0 || name == "" {
				return err
			}
			if order != nil {
				kept, err := d.keepUnsynced(n, name, order)
				if err != nil {
					return err
				}
				if kept != "" {
					survived = append(survived, kept)
				}
			}
			bytes, torn, err := d.revert(n, last, seed)
			if bytes > 0 {
				lost.Files = append(lost.Files, volume.LostFile{Name: name, Bytes: bytes, Torn: torn})
			} else if stampOf(n.fd).size != st.Size {
				resized = append(resized, "size of "+name)
			}
			return err
		}, n)
		if err != nil && err != unix.ESTALE {
			errs = append(errs, fmt.Errorf("undo what was written to %s: %w", name, err))
		}
		n.mu.Lock()
		d.clean(n)
		n.mu.Unlock()
	}
	slices.Sort(resized)
	lost.Names = append(lost.Names, resized...)
	slices.Sort(survived)
	lost.Survived = append(lost.Survived, survived...)
	if len(lost.Files)+len(lost.Names)+len(lost.Survived) > 0 {
		for _, id := range reorder {
			d.counter(id).Add(1)
		}
	}
	for _, c := range names {
		d.forget(c)
	}
	slices.SortFunc(lost.Files, func(a, b volume.LostFile) int { return strings.Compare(a.Name, b.Name) })
	return lost, errors.Join(errs...)
}

// reordering returns the IDs of the faults that make a power failure keep unsynced changes.
func (d *Disk) reordering() (ids []int) {
	for _, f := range d.faults.Load().list() {
		if f.Reorder {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// newReordering draws the choices of a reordering power failure. d.power is held for writing.
func (d *Disk) newReordering(seed uint64) *durable.Reordering {
	var names []tick
	for _, c := range d.names {
		names = append(names, c.at)
	}
	var files []*durable.File
	for _, n := range d.unsynced() {
		files = append(files, &n.data)
	}
	return durable.NewReordering(seed, d.committed, names, files)
}
