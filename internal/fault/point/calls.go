package point

import (
	"slices"
	"strconv"
	"strings"
)

// This file adds code to the name of a crash point. A simulation knows the calls that have led to a file operation, so a write of
// rarely run code does not hide among the ordinary writes to its file:
//
//	write journal, after sync, in kv.(*Store).commit #1, called by kv.(*Store).renew #2, called by kv.(*Store).tick #1
//
// A step may name less than that: see Selects.

const (
	in       = "in "
	calledBy = ", called by "
	number   = " #"
)

// maxCalls is how many calls a name has at most. Below an application's own code, a storage library takes about five.
const maxCalls = 12

// A Frame is a call on the stack of a file operation.
type Frame struct {
	Function string // with the path of its package
	Line     int
	IsUser   bool // it is of the user's code or its libraries, and not of Go or dist
}

// A Coder names the calls of one trial. The zero Coder is ready for use.
type Coder struct {
	// lines has the lines at which one function has called another. A name has no line, so that it survives edits. It has an index
	// into these instead, which are in the order of their first use, because a binary does not say which calls a function has.
	lines map[edge][]int
}

type edge struct{ caller, callee string }

// Code returns the suffix of a point's name for a stack, the innermost frame first; "" if none is the user's. A recursion counts
// once, or each depth would be a new point.
func (c *Coder) Code(frames []Frame) string {
	var calls []string
	for i := 1; i < len(frames) && len(calls) < maxCalls; i++ {
		f := frames[i]
		isRecursion := slices.ContainsFunc(frames[:i], func(inner Frame) bool { return inner.Function == f.Function })
		if f.IsUser && !isRecursion {
			name := f.Function[strings.LastIndexByte(f.Function, '/')+1:]
			calls = append(calls, name+number+strconv.Itoa(c.nth(edge{f.Function, frames[i-1].Function}, f.Line)))
		}
	}
	return codeOf(calls...)
}

// nth numbers the lines of an edge from 1.
func (c *Coder) nth(e edge, line int) int {
	if c.lines == nil {
		c.lines = make(map[edge][]int)
	}
	if !slices.Contains(c.lines[e], line) {
		c.lines[e] = append(c.lines[e], line)
	}
	return 1 + slices.Index(c.lines[e], line)
}

func codeOf(calls ...string) string {
	if len(calls) == 0 {
		return ""
	}
	return ", " + in + strings.Join(calls, calledBy)
}

// split returns the two parts of a point, either of which may be empty. File patterns have no comma.
func split(point string) (operation, calls string) {
	if calls, ok := strings.CutPrefix(point, in); ok {
		return "", calls
	}
	operation, calls, _ = strings.Cut(point, ", "+in)
	return operation, calls
}

// Brief returns a point with only its innermost and its outermost call, for people. The plan has them all.
func Brief(point string) string {
	if first, last := strings.Index(point, calledBy), strings.LastIndex(point, calledBy); first < last {
		return point[:first] + ", …" + point[last:]
	}
	return point
}

// HasCode reports whether any of some points, joined by Or, names a call.
func HasCode(points string) bool {
	return slices.ContainsFunc(strings.Split(points, Or), func(p string) bool {
		_, calls := split(p)
		return calls != ""
	})
}

// Selects reports whether a step that waits for some points, joined by Or, fires at a point that a node has reached.
//
// The step's point may leave out the operation, or all calls, or all but one of them, and the number of that one. A real disk does not
// know the calls, so there they are ignored.
func Selects(points, reached string) bool {
	if reached == "" { // as for a read
		return false
	}
	operation, calls := split(reached)
	for p := range strings.SplitSeq(points, Or) {
		if wanted, wantedCalls := split(p); (wanted == "" || wanted == operation) && selectsCalls(wantedCalls, calls) {
			return true
		}
	}
	return false
}

// A Memo remembers results of Selects. A trigger may wait for hundreds of points, and a node passes the same few again and again.
// The zero Memo is ready for use.
type Memo struct {
	// It has no map: in the simulated kernel that would draw a random number of the process, and so change saved trials.
	results []selection
}

type selection struct {
	points, reached string
	isSelected      bool
}

// Selects returns the result of the function Selects.
func (m *Memo) Selects(points, reached string) bool {
	for _, s := range m.results {
		if s.reached == reached && s.points == points {
			return s.isSelected
		}
	}
	if len(m.results) == Max { // most are of earlier triggers
		m.results = nil
	}
	s := selection{points, reached, Selects(points, reached)}
	m.results = append(m.results, s)
	return s.isSelected
}

func selectsCalls(wanted, calls string) bool {
	if wanted == "" || calls == "" || wanted == calls {
		return true
	}
	if strings.Contains(wanted, calledBy) {
		return false
	}
	for call := range strings.SplitSeq(calls, calledBy) {
		if wanted == call || wanted == functionOf(call) {
			return true
		}
	}
	return false
}

func functionOf(call string) string {
	function, _, _ := strings.Cut(call, number)
	return function
}

// Simpler returns what could replace some points, joined by Or, and names fewer calls. The simplest comes first. Each call that a
// plan does not name is one that an edit cannot break.
func Simpler(points string) (simpler []string) {
	if !HasCode(points) {
		return nil
	}
	all := strings.Split(points, Or)
	var operations []string
	for _, p := range all {
		if operation, _ := split(p); !slices.Contains(operations, operation) {
			operations = append(operations, operation)
		}
	}
	if slices.Contains(operations, "") { // only a user writes that
		return nil
	}
	simpler = []string{strings.Join(operations, Or)}
	if len(all) > 1 {
		return append(simpler, all...)
	}
	if operation, calls := split(points); strings.Contains(calls, calledBy) {
		for call := range strings.SplitSeq(calls, calledBy) {
			simpler = append(simpler, operation+codeOf(call))
		}
	}
	return simpler
}

// Function returns the point that stands for all operations below the function of a point with a single call; "" for other points.
func Function(point string) string {
	_, calls := split(point)
	if calls == "" || strings.Contains(calls, calledBy) || strings.Contains(point, Or) {
		return ""
	}
	return in + functionOf(calls)
}
