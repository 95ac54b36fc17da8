package finding

import (
	"slices"
	"strings"
)

// Causes is a set of classes of faults. Every loss of data looks the same to a check, so only the faults tell two such bugs apart.
type Causes uint8

// The classes.
const (
	Crashes Causes = 1 << iota
	Delays         // of any kind, up to a partition
	PowerFailures
	DiskErrors
	Damage
	ClockFaults

	// OptIn are the classes that a search injects only on request.
	OptIn = DiskErrors | Damage | ClockFaults
	// distinct are those that no other class can stand in for, whereas a crash and a delay both cause an election.
	distinct = PowerFailures | OptIn
)

// Needing returns the identity of a failure that takes faults of some classes. That of a crash or a broken assertion says where
// the bug is, and stays as it is.
func (id Identity) Needing(c Causes) Identity {
	if !containsAny(id.Signature, "a node ", "panicked", "data race") && !strings.HasPrefix(id.Signature, "assertion: ") {
		id.Needs = c
	}
	return id
}

// MayFollow reports whether faults of some classes can lead to the failure.
func (id Identity) MayFollow(c Causes) bool {
	if missing := id.Needs & distinct &^ c; missing != 0 {
		return false
	}
	return id.Needs == 0 || id.Needs&c != 0 || c&distinct == 0
}

// Given returns the identities that may follow from faults of some classes.
func (s Set) Given(c Causes) Set {
	return slices.DeleteFunc(slices.Clone(s), func(id Identity) bool { return !id.MayFollow(c) })
}
