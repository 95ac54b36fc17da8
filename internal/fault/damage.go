package fault

import (
	"errors"
	"fmt"

	"github.com/distkit/dist/internal/text/plural"
)

// MaxBits is the maximum number of bits that one op flips.
const MaxBits = 1 << 20

// ErrExcused marks the error of an op whose node has damaged files and refused to start or exited, and the error of a start that
// a trigger interrupted. Such an error does not fail the test.
var ErrExcused = errors.New("a fault accounts for the error")

// Excused marks an error as ErrExcused, and keeps its text.
func Excused(err error) error { return marked{err, ErrExcused} }

// UnlessExcused returns nil for an error that is ErrExcused, and any other error unchanged.
func UnlessExcused(err error) error {
	if errors.Is(err, ErrExcused) {
		return nil
	}
	return err
}

// brief shortens a diagnosis to its cause: an error that is excused needs no remedy.
func brief(err error) string {
	var d interface{ Line(what string) string }
	if errors.As(err, &d) {
		return d.Line("")
	}
	return err.Error()
}

// A Harm is the permanent damage that faults have done to a node's data.
type Harm int

// The harms.
const (
	Unharmed Harm = iota
	Damaged       // until it is replaced, the node may fail in any way but by a wrong answer
	Replaced      // the node has lost its data
)

// Harm returns the most recent harm to a node's data.
func (in *Injector) Harm(node string) Harm {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.harms[node]
}

// HasFaults reports whether a node, by its index, has active ops in a layer.
func (in *Injector) HasFaults(layer Layer, node int) bool { return in.active().On(layer, node) != nil }

// noteHarm records the harm of an op that has taken effect. in.mu is held.
func (in *Injector) noteHarm(op Op) {
	if harm := LifeCycleOf(op.Kind).Harm; harm != Unharmed {
		in.harms[op.Nodes[0]] = harm
	}
}

func checkFlipBits(a Args) error {
	if a.Bits < 1 || a.Bits > MaxBits {
		return fmt.Errorf("FlipBits(%d): pass a number from 1 to %d", a.Bits, MaxBits)
	}
	return checkDamage(a)
}

func checkTruncate(a Args) error {
	if a.Bytes < 0 || a.Bytes == 0 && a.Offset == nil {
		return fmt.Errorf("Truncate(%d): pass the number of bytes to remove; Offset(size).Truncate(0) truncates to a size", a.Bytes)
	}
	return checkDamage(a)
}

func checkDamage(a Args) error {
	if a != (Args{Files: a.Files, Offset: a.Offset, Bits: a.Bits, Bytes: a.Bytes}) {
		return errors.New("damage is done to files, not to operations on them: select by Files and Offset only")
	}
	if a.Offset != nil && *a.Offset < 0 {
		return fmt.Errorf("Offset(%d): an offset must not be negative", *a.Offset)
	}
	return checkFiles(Args{Files: a.Files})
}

func flipWords(op Op) words {
	bits := plural.Of(int(op.Args.Bits), "bit")
	return words{do: "flip " + bits + " in " + selectedFiles(op), done: "damaged by flipping " + bits}
}

func truncateWords(op Op) words {
	return words{do: "truncate " + selectedFiles(op), done: "damaged by truncation"}
}

func selectedFiles(op Op) string {
	if op.Args.Files == "" {
		return "a file of " + op.Subject()
	}
	return fmt.Sprintf("Files(%q) of %s", op.Args.Files, op.Subject())
}
