// Package dump reports where a node or a test is blocked or running, from the stacks of its goroutines.
package dump

import (
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
)

// LogLines is how many lines of its log a Dump without stacks has.
const LogLines = 20

// QuitTime is how long a node that does not respond may take to print its stacks on SIGQUIT.
const QuitTime = 500 * time.Millisecond

// A Pending is a call that has not returned.
type Pending struct {
	Op    string // "call startReplica on node-2"
	Since time.Time
}

// A Dump says what a node was doing when it was asked. If the node did not answer,
// the Dump has what else is known.
type Dump struct {
	Node    string
	PID     int       // 0 if the node is not a process of ours
	Pending []Pending // calls that have not returned, the oldest first
	Stacks  string    // of all of the node's goroutines, as the Go runtime prints them; "" if it gave none
	Silent  string    // why it gave none: "paused by the test"
	Log     []string  // last lines, where there are no stacks
}

// Lines say where the node is, for people: a line for the node and one for each
// call that it is running. The stacks are not in it.
func (d *Dump) Lines() []string {
	return d.lines(time.Now())
}

func (d *Dump) lines(now time.Time) []string {
	head := d.Node
	if d.PID > 0 {
		head += fmt.Sprintf(" (pid %d)", d.PID)
	}
	if d.Silent != "" {
		head += " " + d.Silent
	} else {
		head += " answers"
	}
	var lines []string
	for _, p := range d.Pending {
		lines = append(lines, fmt.Sprintf("    %s has not returned for %v", p.Op, now.Sub(p.Since).Round(time.Millisecond)))
	}
	for _, s := range d.Stuck() {
		lines = append(lines, "    "+s.String())
	}
	switch {
	case len(lines) > 0:
		head += ":"
	case d.Stacks != "":
		head += "; no call is running on it"
	}
	for _, line := range d.Log {
		lines = append(lines, "    | "+line)
	}
	return append([]string{head}, lines...)
}

// A Stuck is a place at which a node is: in a function that the test has called and that has not
// returned, in a cleanup, or anywhere where it waits for a lock.
type Stuck struct {
	Function string // "raft.startReplica"; "a cleanup"
	In       string // the function that it is in, if that is another one
	At       string // file:line
	State    string // "chan receive, 2 minutes"
	Lock     bool   // it waits for a lock, and need not be part of a call
}

func (s Stuck) String() string {
	if s.Lock {
		return fmt.Sprintf("%s waits for a lock at %s [%s]", s.Function, s.At, s.State)
	}
	line := fmt.Sprintf("%s is at %s [%s]", s.Function, s.At, s.State)
	if s.In != "" {
		line += ", in " + s.In
	}
	return line
}

// Stuck says where the node is: in calls first.
func (d *Dump) Stuck() []Stuck {
	all := stack.Parse(d.Stacks)
	var calls, locks []Stuck
	for _, g := range all {
		frames, cleanup, ok := testFrames(g)
		if !ok {
			if s, ok := lockWait(g); ok {
				locks = append(locks, s)
			}
			continue
		}
		called := frames[len(frames)-1]
		at := called
		for _, f := range frames {
			if f.Package() == called.Package() || f.IsUser() {
				at = f
				break
			}
		}
		s := Stuck{Function: stack.ShortName(called.Function), At: at.Position(), State: g.Status}
		if cleanup {
			s.Function = "a cleanup"
		}
		if at != called {
			s.In = stack.ShortName(at.Function)
		}
		calls = append(calls, s)
	}
	return append(calls, locks...)
}

// CallStacks returns the stacks of the functions that the test has called, without dist's own frames.
func CallStacks(stacks string) string {
	var b strings.Builder
	for _, g := range stack.Parse(stacks) {
		frames, _, ok := testFrames(g)
		if !ok {
			continue
		}
		fmt.Fprintf(&b, "goroutine [%s]:\n", g.Status)
		for _, f := range frames {
			fmt.Fprintf(&b, "%s\n\t%s\n", f.Function, f.Position())
		}
	}
	return b.String()
}
