package fault

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// A Trigger is an op that waits for an event, then terminates its node, and ends.
type Trigger interface {
	// Fired returns what has happened, once the node is down; false while the op waits.
	Fired() (Firing, bool)
	// Missed returns how many operations the op counted, and an error that describes them, if the op ended without firing.
	Missed() (int64, error)
}

// A Firing describes how a Trigger terminated a node.
type Firing struct {
	At     time.Time
	PID    int
	Point  string       // see Args.Point; "" if the operation is not a crash point
	Detail fmt.Stringer // for the log, after the node's name
	Err    error        // why the fault is incomplete; it fails the test
}

// Settle ends the triggers that have fired, and logs what they have done. The injector is not notified of a firing, so code that
// sees a node exit calls Settle.
func (in *Injector) Settle() {
	in.log.T.Helper()
	in.settleFor("")
}

func (in *Injector) settleFor(subject string) {
	in.log.T.Helper()
	for _, line := range in.settle() {
		in.Logf(subject, "%s", line)
	}
}

// Progress reports whether the trigger with an ID has fired. If it was disarmed first, seen is the
// number of operations that it had counted.
func (in *Injector) Progress(id int) (seen int64, fired bool) {
	in.log.T.Helper()
	in.Settle()
	in.mu.Lock()
	defer in.mu.Unlock()
	if r := in.records[id]; r != nil {
		return r.seen, r.fired != ""
	}
	return 0, false
}

// FiredAt returns the crash point of the trigger with an ID, which has fired.
func (in *Injector) FiredAt(id int) string {
	in.mu.Lock()
	trigger := in.records[id].trigger
	in.mu.Unlock()
	f, _ := trigger.Fired()
	return f.Point
}

// Announce records that the test has selected a moment for a trigger. The caller calls arming when the trigger is armed. If it
// never does, the test has forgotten to say what happens at that moment.
func (in *Injector) Announce(op Op) (arming func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.unarmed = append(in.unarmed, &op)
	return func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.unarmed = slices.DeleteFunc(in.unarmed, func(other *Op) bool { return other == &op })
	}
}

// judgeTriggers fails the test if it had triggers of its own and none of them fired. All triggers have ended by now.
func (in *Injector) judgeTriggers() {
	in.mu.Lock()
	defer in.mu.Unlock()
	var vain error
	fired := false
	for _, r := range in.order {
		if r.trigger != nil && !r.Op.Overlay {
			fired = fired || r.fired != ""
			vain = fmt.Errorf("none of the test's triggers fired, so no crash was tested: correct the selection, or run a workload that reaches it; %s, but was disarmed first; %w", r.Text, r.missed)
		}
	}
	if len(in.unarmed) > 0 {
		op := in.unarmed[0]
		vain = fmt.Errorf("At(%d) of %s was never armed: call Kill or PowerOff on its result", op.Args.At, op.Subject())
		if fired {
			in.untold = append(in.untold, vain.Error())
		}
	}
	if vain != nil && !fired && in.failures == nil {
		in.failures = append(in.failures, Missed(vain))
	}
}

// settle returns the lines that have not been logged yet.
func (in *Injector) settle() (lines []string) {
	in.settling.Lock() // other callers wait until a firing that this caller has noticed is recorded
	defer in.settling.Unlock()
	for _, r := range in.triggers() {
		if _, fired := r.trigger.Fired(); !fired {
			continue
		}
		in.mu.Lock()
		before := len(in.ledger)
		in.ledger = slices.DeleteFunc(slices.Clone(in.ledger), func(e Entry) bool { return e.Op.ID == r.Op.ID })
		ours := len(in.ledger) < before // else a heal has just ended it
		in.mu.Unlock()
		if ours {
			in.end([]Op{r.Op})
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	lines, in.untold = in.untold, nil
	return lines
}

// triggers returns the records of the triggers that are active.
func (in *Injector) triggers() (active []*record) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, e := range in.ledger {
		if r := in.records[e.Op.ID]; r.trigger != nil {
			active = append(active, r)
		}
	}
	return active
}

// insist makes the active triggers fail the test unless they fire. It is called before the heals that the test did not aim at
// those triggers. A schedule judges its own triggers, which are overlays.
func (in *Injector) insist() {
	for _, r := range in.triggers() {
		in.mu.Lock()
		r.required = !r.Op.Overlay
		in.mu.Unlock()
	}
}

// conclude records how a trigger has ended.
func (in *Injector) conclude(r *record) {
	f, fired := r.trigger.Fired()
	var seen int64
	var missed error
	if !fired {
		seen, missed = r.trigger.Missed()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	r.seen, r.missed = seen, missed
	switch {
	case fired:
		r.Hits, r.Detail, r.ended, r.fired = 1, f.Detail, f.At, r.Op.Subject()+" "+f.Detail.String()
		line := r.fired
		if r.testSeed != 0 {
			line += fmt.Sprintf(", with DIST_SEED=%d", r.testSeed)
		}
		in.untold = append(in.untold, fmt.Sprintf("%s (pid %d)", line, f.PID))
		if f.Err != nil {
			in.failures = append(in.failures, Ineffective(f.Err))
		}
	case r.required:
		in.failures = append(in.failures, Missed(fmt.Errorf("%s, but that never happened: wait for it with Node.Wait, correct the selection, or, at the end of a sweep, disarm it with Disk.Heal; %w", r.Text, missed)))
	default:
		in.untold = append(in.untold, fmt.Sprintf("%s, but was disarmed first; %v", r.Text, missed))
	}
}

// LastDetail returns the Detail of the last op of the given kinds that took effect on a node; nil if there is none. A trigger
// takes effect when it fires, which may be long after later ops.
func (in *Injector) LastDetail(node string, kinds ...string) (detail fmt.Stringer) {
	in.mu.Lock()
	defer in.mu.Unlock()
	var last time.Time
	for _, r := range in.order {
		at := r.done
		if r.trigger != nil {
			at = r.ended
		}
		if slices.Contains(kinds, r.Op.Kind) && r.Op.Nodes[0] == node && (r.trigger == nil || r.fired != "") && !at.Before(last) {
			detail, last = r.Detail, at
		}
	}
	return detail
}

// excuse returns the reason why an ErrExcused error of op is tolerated.
func (in *Injector) excuse(op Op) string {
	if in.Harm(op.Nodes[0]) == Damaged {
		return "its files are damaged"
	}
	return "a disk fault made it exit"
}

func checkTrigger(a Args) error {
	if a.At < 1 {
		return fmt.Errorf("At(%d): file operations are counted from 1", a.At)
	}
	return checkFiles(a)
}

func triggerWords(do, done string) func(Op) words {
	return func(op Op) words {
		at := " at " + op.Args.Moment()
		return words{do: do + " " + op.Subject() + at, done: "set to be " + done + at}
	}
}

func checkReorder(a Args) error {
	if a.Files != "" || a.Reads || a.Writes || a.Syncs {
		return errors.New("reordering always applies to the whole disk: call Reorder without Files, Reads, Writes and Syncs")
	}
	return checkFiles(a)
}
