package report

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/text/clip"
)

// A Run is a file of events: one run of one test binary. Unlike an
// events.Record it keeps kinds that are not known, says what is missing, and has
// texts that can be shown as they are.
type Run struct {
	ID      string   `json:"run,omitempty"`
	Start   string   `json:"start,omitempty"` // RFC 3339
	Package string   `json:"package,omitempty"`
	PID     int      `json:"pid,omitempty"`
	Go      string   `json:"go,omitempty"`
	OS      string   `json:"os,omitempty"`
	Arch    string   `json:"arch,omitempty"`
	CPUs    int      `json:"cpus,omitempty"`
	Args    []string `json:"args,omitempty"`
	Within  string   `json:"within,omitempty"` // the dist test or go test that it is a part of

	Simulated bool `json:"simulated,omitempty"` // Start and all other times are virtual

	Events []Event `json:"-"` // by T

	Cut       bool `json:"cut,omitempty"`       // the last line is not whole
	Malformed int  `json:"malformed,omitempty"` // lines that are no events
	Omitted   int  `json:"omitted,omitempty"`   // events that were too many to be read
}

// An Event is a line of the file, its texts such as can be shown. Its kind need
// be none that is known.
type Event = events.Event

// Unrecorded is the outcome of a call whose end may be among the events that were dropped, and of
// the "said" event that stands in for a log that could not be captured.
const Unrecorded = "unrecorded"

const (
	maxLine   = 4 << 20             // bytes; recorders keep to 64 KiB
	maxText   = 16 << 10            // bytes of one text that are shown
	maxEvents = 400_000             // of which a browser can be expected to make something
	maxHeld   = 2 * events.MaxBytes // bytes in the texts and lists of all events
	maxTime   = 1 << 52             // ns, 52 days; what a browser can count exactly
)

// Read reads a file of events. Its only errors are those of r, and a file that
// says it is something else: lines that are no events are counted, one that is
// cut ends the file. A file of any size takes a bounded amount of memory: see Run.Omitted.
func Read(r io.Reader) (*Run, error) {
	run := &Run{}
	if err := run.read(r, load{maxEvents, maxHeld}); err != nil {
		return nil, err
	}
	return run, nil
}

// A load is what events take of memory.
type load struct{ events, bytes int }

func (l *load) add(e *Event, sign int) {
	const item = 32 // at most, in a list
	size := len(e.Kind) + len(e.Op) + item*(len(e.Nodes)+len(e.Addrs)+len(e.Pairs)+len(e.Cuts))
	eachText(e, func(s *string) { size += len(*s) })
	l.events, l.bytes = l.events+sign, l.bytes+sign*size
}

func (l load) exceeds(limit load) bool { return l.events > limit.events || l.bytes > limit.bytes }

func (r *Run) read(in io.Reader, limit load) error {
	var held load
	slack := load{limit.events + limit.events/4, limit.bytes + limit.bytes/4} // so that trimming is rare
	lines := bufio.NewReaderSize(in, 64<<10)
	for first := true; ; first = false {
		line, whole, err := readLine(lines)
		if err != nil && err != io.EOF {
			return fmt.Errorf("read events: %w", err)
		}
		if first {
			if err := r.header(line); err != nil {
				return err
			}
		}
		if len(bytes.TrimSpace(line)) > 0 {
			switch e, ok := parse(line); {
			case ok:
				r.Events = append(r.Events, e)
				if held.add(&r.Events[len(r.Events)-1], 1); held.exceeds(slack) {
					held = r.trim(limit)
				}
			case !whole && err == io.EOF:
				r.Cut = true
			case !first:
				r.Malformed++
			}
		}
		if err == io.EOF {
			break
		}
	}
	r.trim(limit)
	r.markUnrecorded()
	r.settleClusters()
	r.nameAddresses()
	return nil
}

// ReadHeader reads only what a file of events says of the run, without events.
func ReadHeader(r io.Reader) (*Run, error) {
	line, _, err := readLine(bufio.NewReader(r))
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read events: %w", err)
	}
	run := &Run{}
	return run, run.header(line)
}

// readLine returns the next line, what is beyond maxLine left out. It is whole
// if it ends in a newline.
func readLine(r *bufio.Reader) (line []byte, whole bool, err error) {
	for {
		part, err := r.ReadSlice('\n')
		if len(line) == 0 {
			part = bytes.TrimLeft(part, "\x00") // room that nothing has been written to
		}
		if room := maxLine - len(line); len(part) > room {
			part = part[:room]
		}
		line = append(line, part...)
		if err != bufio.ErrBufferFull {
			return line, err == nil, err
		}
	}
}

func (r *Run) header(line []byte) error {
	var h struct {
		Schema string `json:"schema"`
		*Run
	}
	h.Run = r
	err := json.Unmarshal(line, &h)
	var mistyped *json.UnmarshalTypeError
	if err != nil && !errors.As(err, &mistyped) {
		return nil // a cut file, counted by the caller
	}
	if family, _, _ := strings.Cut(events.Schema, "/"); h.Schema != "" && h.Schema != events.Schema && !strings.HasPrefix(h.Schema, events.Schema+".") {
		if strings.HasPrefix(h.Schema, family+"/") {
			return fmt.Errorf("read events: the file has schema %q, but this version reads %s: use the distkit that matches the tests' version of dist", h.Schema, events.Schema)
		}
		return fmt.Errorf("read events: the file has schema %q, not %s", h.Schema, events.Schema)
	}
	for _, s := range []*string{&r.ID, &r.Start, &r.Package, &r.Go, &r.OS, &r.Arch, &r.Within} {
		*s = printable(*s)
	}
	for i := range r.Args {
		r.Args[i] = printable(r.Args[i])
	}
	return nil
}

// parse reads a line as an event. A field of the wrong type is left out.
func parse(line []byte) (e Event, ok bool) {
	err := json.Unmarshal(line, &e)
	var mistyped *json.UnmarshalTypeError
	if err != nil && !errors.As(err, &mistyped) || e.Kind == "" {
		return Event{}, false
	}
	e.At = min(max(e.At, 0), maxTime)
	e.Dur = min(max(e.Dur, 0), maxTime-e.At)
	e.Kind = events.Kind(printable(string(e.Kind)))
	eachText(&e, func(s *string) { *s = printable(*s) })
	if releasedStep(&e) {
		e.Outcome = ""
	}
	return e, true
}

// eachText calls f with each string of an event.
func eachText(e *Event, f func(*string)) {
	for _, s := range [...]*string{&e.Test, &e.Cluster, &e.Node, &e.Peer, &e.What, &e.Text, &e.Outcome, &e.Error, &e.Reason, &e.Code, &e.File, &e.In, &e.Out} {
		f(s)
	}
	for _, list := range [...][]string{e.Nodes, e.Addrs} {
		for i := range list {
			f(&list[i])
		}
	}
	for _, list := range [...][][2]string{e.Pairs, e.Cuts} {
		for i := range list {
			f(&list[i][0])
			f(&list[i][1])
		}
	}
}

// trim puts the events in order, drops a call's beginning where its end is there, and omits
// events until the rest is within a limit. It returns what is left.
func (r *Run) trim(limit load) (held load) {
	done := make(map[uint64]bool)
	for i := range r.Events {
		if e := &r.Events[i]; e.Kind == "call.done" && e.ID != 0 {
			done[e.ID] = true
		}
	}
	r.Events = slices.DeleteFunc(r.Events, func(e Event) bool { return e.Kind == "call" && done[e.ID] })
	slices.SortStableFunc(r.Events, func(a, b Event) int {
		return cmp.Compare(a.At, b.At)
	})
	for i := range r.Events {
		held.add(&r.Events[i], 1)
	}
	// The oldest of what there is most of goes first, and what explains a failure last.
	for _, spare := range []func(*Event) bool{
		func(e *Event) bool { return e.Kind == "log" || e.Kind == "call.done" && e.Outcome == "ok" },
		func(e *Event) bool { return grade(e) == fine },
		func(*Event) bool { return true },
	} {
		kept := 0
		for i := range r.Events {
			if e := &r.Events[i]; held.exceeds(limit) && spare(e) {
				held.add(e, -1)
				r.Omitted++
			} else {
				r.Events[kept] = *e
				kept++
			}
		}
		r.Events = slices.Delete(r.Events, kept, len(r.Events))
	}
	return held
}

// nameAddresses puts the names of nodes in the place of their addresses, as the merged log does.
func (r *Run) nameAddresses() {
	names := make(events.Addresses)
	for i := range r.Events {
		e := &r.Events[i]
		names.Learn(e)
		for _, s := range [...]*string{&e.Text, &e.Error, &e.Reason} {
			*s = names.Replace(*s)
		}
	}
}

// markUnrecorded marks the calls whose end may be among the events that the recorder has dropped.
func (r *Run) markUnrecorded() {
	gap := time.Duration(-1) // until when events are missing
	for i := range r.Events {
		if e := &r.Events[i]; e.Kind == "dropped" {
			gap = max(gap, e.End())
		}
	}
	for i := range r.Events {
		if e := &r.Events[i]; e.Kind == "call" && e.At <= gap {
			e.Outcome = Unrecorded
		}
	}
}

// settleClusters adds the cluster to events that name a test and a node of it
// only, as lines of logs do: the last that the test had with such a node.
func (r *Run) settleClusters() {
	type member struct{ test, node string }
	had := make(map[member][]*Event) // where the cluster is named, by time
	for i := range r.Events {
		e := &r.Events[i]
		if e.Cluster == "" || e.Node == "" {
			continue
		}
		m := member{e.Test, e.Node}
		if n := len(had[m]); n == 0 || had[m][n-1].Cluster != e.Cluster {
			had[m] = append(had[m], e)
		}
	}
	for i := range r.Events {
		e := &r.Events[i]
		named := had[member{e.Test, e.Node}]
		if e.Cluster != "" || e.Node == "" || len(named) == 0 {
			continue
		}
		k, _ := slices.BinarySearchFunc(named, e.At, func(n *Event, t time.Duration) int {
			if n.At <= t {
				return -1
			}
			return 1
		})
		e.Cluster = named[max(k-1, 0)].Cluster
	}
}

// printable makes text that can be shown as it is: colours of terminals are
// left out, other control characters and those that turn the direction of
// what follows are shown as what they are, and what is very long is cut.
func printable(s string) string {
	if len(s) > maxText {
		s = fmt.Sprintf("%s… (%d bytes in all)", clip.Prefix(s, maxText), len(s))
	}
	if strings.IndexFunc(s, unprintable) < 0 {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); {
		if n := colour(s[i:]); n > 0 {
			i += n
			continue
		}
		r, n := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == '\r' && i+1 < len(s) && s[i+1] == '\n', r == '\r' && i+1 == len(s):
		case !unprintable(r):
			b.WriteRune(r)
		case r < 0x20:
			b.WriteRune(0x2400 + r) // its picture
		case r == 0x7f:
			b.WriteRune(0x2421)
		default:
			fmt.Fprintf(&b, "<%U>", r)
		}
		i += n
	}
	return b.String()
}

// unprintable reports whether a character does something instead of showing.
func unprintable(r rune) bool {
	switch {
	case r == '\n', r == '\t':
		return false
	case r < 0x20, r >= 0x7f && r < 0xa0:
		return true
	case r == 0x2028, r == 0x2029, r == 0x200e, r == 0x200f, r == 0x061c,
		r >= 0x202a && r <= 0x202e, r >= 0x2066 && r <= 0x2069:
		return true
	}
	return false
}

// colour returns the length of the sequence at the beginning of s that sets a
// terminal's colours, 0 if there is none.
func colour(s string) int {
	if !strings.HasPrefix(s, "\x1b[") {
		return 0
	}
	for i := 2; i < len(s); i++ {
		switch c := s[i]; {
		case c == 'm':
			return i + 1
		case c != ';' && c != ':' && (c < '0' || c > '9'):
			return 0
		}
	}
	return 0
}
