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

// MaxCalls is how many calls a name has at most. Below an application's own code, a storage library takes about five.
const MaxCalls = 12

// Call names a function's nth call of one callee, from 1. It has no line, so that it survives edits.
func Call(function string, nth int) string {
	return function[strings.LastIndexByte(function, '/')+1:] + number + strconv.Itoa(nth)
}

// Code returns the suffix of a point's name for some calls, the innermost first; "" for none.
func Code(calls ...string) string {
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

func selectsCalls(wanted, calls string) bool {
	if wanted == "" || calls == "" || wanted == calls {
		return true
	}
	if !strings.Contains(calls, wanted) { // a drawn step has hundreds of points, and each file operation gets here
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
			simpler = append(simpler, operation+Code(call))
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
