package fault

import (
	"fmt"
	"strings"
	"time"
)

// describe sets the words of an attempt, and the text of its event.
func (in *Injector) describe(a *attempt) {
	a.words = a.kind.say(a.Op)
	if id := a.Op.Undoes; id != 0 {
		was := fmt.Sprintf("op %d, which was not applied", id)
		in.mu.Lock()
		if r := in.records[id]; r != nil {
			was = strings.TrimPrefix(r.Text, a.Op.Subject()+" ")
		}
		in.mu.Unlock()
		if a.amount = "undo " + was; a.kind.Layer != Process {
			a.done = "healed (was: " + was + ")"
		}
	} else if a.amount != "" && a.Op.IsRepair() {
		a.amount = "none"
	}
	switch {
	case a.kind.Layer != Network:
		a.Text = a.Op.Subject() + " " + a.done
	case a.amount == "":
		a.Text = a.do
	default:
		a.Text = a.do + ": " + a.amount
	}
}

// line returns the log line for an op that has succeeded.
func (a *attempt) line() string {
	line := a.Op.Subject() + " " + a.done
	if a.Detail != nil {
		line += ": " + a.Detail.String()
	}
	if a.testSeed != 0 && !a.Op.IsRepair() {
		line += fmt.Sprintf(", with DIST_SEED=%d,", a.testSeed)
	}
	if a.Op.Kind == KillAt || a.Op.Kind == PowerOffAt { // otherwise the duration would read as the time until the crash
		line = strings.TrimSuffix(line, ",") + "; armed"
	}
	line += " in " + time.Since(a.Began).Round(10*time.Microsecond).String()
	if a.pid != 0 {
		line += fmt.Sprintf(" (pid %d)", a.pid)
	}
	return line
}

// IsIdle reports whether a fault has hit nothing. A power failure has killed its node even if it lost no bytes.
func (a Applied) IsIdle() bool { return a.Hits == 0 && a.Op.Kind != PowerOff }

// Idle returns a line that lists the faults without hits; "" if there are none. Such a fault is not a failure: a test may cut an
// idle link on purpose.
func Idle(applied []Applied) string {
	var idle []string
	faults := 0
	for _, a := range applied {
		if a.Op.IsRepair() {
			continue
		}
		faults++
		if a.IsIdle() {
			idle = append(idle, a.Text)
		}
	}
	if idle == nil {
		return ""
	}
	const most = 3
	line := fmt.Sprintf("%d of %d faults hit nothing: %s", len(idle), faults, strings.Join(idle[:min(len(idle), most)], "; "))
	if len(idle) > most {
		line += fmt.Sprintf("; and %d more", len(idle)-most)
	}
	return line
}
