package events

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Merge writes what nodes and the test have said in one log, in the order of
// time, with how processes and faults came and went in between:
//
//	[12.345ms node-1] listening on node-1:raft
//
// Times count from the date in the first line, which is the origin of the report's clock if the
// recording is about one test.
//
// Addresses that dist gave to nodes are replaced by the node's name and the
// port's. Characters that a terminal would act upon are left out.
func (r *Record) Merge(w io.Writer) error {
	b := bufio.NewWriter(w)
	zero := r.zero()
	fmt.Fprintf(b, "%s, %s\n", r.Header.Package, r.Header.Start.Add(zero).Format(time.RFC3339Nano))
	names := make(Addresses)
	// A line is told of at its end, when what it says was known.
	told := slices.Clone(r.Events)
	for i, e := range told {
		if e.Kind == Start || e.Kind == Test || e.Kind == Anomaly {
			told[i].At += e.Dur
		}
	}
	slices.SortStableFunc(told, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	for _, e := range told {
		who, text := e.Node, ""
		switch e.Kind {
		case Start:
			names.Learn(&e)
			process := Process(e.PID)
			text = fmt.Sprintf("-- ready after %v%s", e.Dur.Round(10*time.Microsecond), process)
			switch {
			case e.Error != "":
				text = "-- not started: " + e.Error
			case e.Reused: // how long that took, another lease was told
				text = "-- up already" + process
			}
		case Log:
			text = e.Text
		case Print:
			text = e.Text
		case Said:
			text = strings.TrimPrefix(e.File+": ", ": ") + e.Text
		case Anomaly:
			text = "-- anomaly: " + e.What + ": " + e.Text
		case State:
			text = "-- " + e.StateLine()
		case Check:
			text = "-- failed: " + e.What
		case Stuck:
			text = "-- " + e.Text
		case Exit:
			text = "-- ended: " + e.Text
			if e.Reason != "" {
				text += ", " + e.Reason
			}
		case Fault:
			if text = "-- " + e.Text; e.Text == "" {
				text = "-- " + e.What
			}
			if e.Error != "" {
				text += ": " + e.Error
			}
		case Diagnose:
			text = "-- " + e.Text
		case Test:
			text = "-- " + e.Outcome
		case Dropped:
			text = fmt.Sprintf("-- %d events were dropped", e.Size)
		default:
			continue
		}
		if who == "" {
			if who = e.Test; who == "" {
				who = "test"
			}
		}
		for line := range strings.Lines(text) {
			fmt.Fprintf(b, "[%.3fms %s] %s\n", float64(e.At-zero)/1e6, who, names.Replace(printable(strings.TrimRight(line, "\r\n"))))
		}
	}
	return b.Flush()
}

// printable leaves out what is no text: control characters, among them those
// that begin a terminal's sequences.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r != '\t' && unicode.IsControl(r) {
			return -1
		}
		return r
	}, s)
}

// Process names a process behind the name of its node: " (pid 7)". It is "" for 0, the id of what
// is not on this machine.
func Process(pid int) string {
	if pid == 0 {
		return ""
	}
	return fmt.Sprintf(" (pid %d)", pid)
}
