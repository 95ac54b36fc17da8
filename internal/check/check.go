package check

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// A Verdict is the outcome of a check. The zero value is Unknown.
type Verdict int

const (
	Unknown Verdict = iota // out of time, out of memory, or nothing to check
	Valid
	Invalid
)

func (v Verdict) String() string { return [...]string{"unknown", "valid", "invalid"}[v] }

// An Op is one operation of a client. It is convertible to history.Operation.
type Op[In, Out comparable] struct {
	Client int
	In     In
	Out    Out           // valid only if Known
	Write  bool          // it may change the state
	Known  bool          // it was answered; otherwise it takes effect any time after Call, or never
	Call   time.Duration // since the history began
	Return time.Duration // valid only if Known
}

// A History is the input of a checker.
type History[In, Out comparable] struct {
	Ops []Op[In, Out]
	// Operations that certainly had no effect are only counted.
	FailedReads, RefusedWrites int
}

// A Result is a verdict with its evidence.
type Result[In, Out comparable] struct {
	Verdict   Verdict
	Reason    string             // if Unknown
	Undefined *Undefined         // if Unknown because the model has panicked
	Checked   int                // how much was checked; each checker states the unit
	Witnesses []Witness[In, Out] // if Invalid; ordered by key
	More      int                // further keys known to be invalid
}

// A Witness is a set of operations that proves a violation.
type Witness[In, Out comparable] struct {
	Key     string
	Ops     []Op[In, Out]
	Minimal bool // the proof is known to need each of Ops
}

// maxWitnesses is the maximum number of keys that get a witness.
const maxWitnesses = 5

// Counts are numbers of operations by outcome.
type Counts struct {
	Reads, FailedReads                      int
	Writes, UnansweredWrites, RefusedWrites int
}

func (c Counts) String() string {
	return fmt.Sprintf("reads: %d answered, %d failed; writes: %d acknowledged, %d unanswered, %d refused",
		c.Reads, c.FailedReads, c.Writes, c.UnansweredWrites, c.RefusedWrites)
}

func (c Counts) allReadsFailed() bool { return c.Reads == 0 && c.FailedReads > 0 }

func (c Counts) allWritesFailed() bool {
	return c.Writes == 0 && c.UnansweredWrites+c.RefusedWrites > 0
}

// Counts counts the operations of h.
func (h History[In, Out]) Counts() Counts {
	c := Counts{FailedReads: h.FailedReads, RefusedWrites: h.RefusedWrites}
	for _, o := range h.Ops {
		switch {
		case o.Write && o.Known:
			c.Writes++
		case o.Write:
			c.UnansweredWrites++
		case o.Known:
			c.Reads++
		default:
			c.FailedReads++
		}
	}
	return c
}

// split copies the operations into parts by key, and returns the keys in order.
func (h History[In, Out]) split(key func(In) string) ([]string, map[string][]Op[In, Out]) {
	parts := make(map[string][]Op[In, Out])
	for _, o := range h.Ops {
		k := ""
		if key != nil {
			k = key(o.In)
		}
		parts[k] = append(parts[k], o)
	}
	return slices.Sorted(maps.Keys(parts)), parts
}

// nothing returns the reason for the verdict on a history that could not have shown a violation.
func nothing(because string) string { return because + nothingToCheck }

const nothingToCheck = ", so there is nothing to check"
