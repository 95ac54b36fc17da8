package inject

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/plural"
)

// A trigger is an op that crashes a node at a file operation. The disk's server does that by itself.
type trigger struct {
	lease    Lease
	node, id int
}

func (t trigger) name() string { return t.lease.Info.Nodes[t.node].Name }

func (t trigger) Fired() (fault.Firing, bool) {
	r, _ := t.lease.onDisk(lease.Op{Kind: lease.DiskCrash, Node: t.node, ID: t.id})
	crash, fired := r.Crash, r.Found
	if fired && crash.PowerOff { // the injector asks before each op, so before the links heal
		t.lease.lostPower(t.node, crash.Time)
	}
	f := fault.Firing{At: crash.Time, PID: crash.PID, Point: crash.Point, Detail: crash}
	if crash.Err != "" {
		f.Err = fmt.Errorf("undo what %s had not synced: %s", t.name(), crash.Err)
	}
	return f, fired
}

func (t trigger) hits() int64 {
	if _, fired := t.Fired(); fired {
		return 1
	}
	return 0
}

func (t trigger) Missed() (int64, error) {
	seen := t.lease.diskHits(t.node, t.id)
	names, err := t.lease.diskNames(t.node)
	if err != nil {
		return seen, fmt.Errorf("count the file operations of %s: %w", t.name(), err)
	}
	return seen, fmt.Errorf("%s made %s, and had %s", t.name(), plural.Of(int(seen), "such operation"), cmp.Or(strings.Join(names, ", "), "no files"))
}

// crashedAtStart reports whether a trigger has terminated the process that an op has started. Any other exit at that time has a
// diagnosis.
func crashedAtStart(c fault.Change, err error) bool {
	lost, ok := errors.AsType[*supervisor.LostError](err)
	return ok && lost.Diagnosis == nil && c.Kind.LifeCycle.Fate == fault.Restarted
}
