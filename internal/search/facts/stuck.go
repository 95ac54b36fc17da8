package facts

import (
	"cmp"
	"slices"
)

// A Stuck is some goroutines of one process that are stuck for good in the same way, although their trial has passed.
type Stuck struct {
	Kind     StuckKind
	Node     string // "" for the test's process
	Wait     string // their state, as in a stack dump: "chan send", "sync.Mutex.Lock"
	Function string // the innermost of the user's code, with its import path
	Place    string // in that function: "pool.go:20"
	Started  string // the place of their go statement; "" unless it is in the user's code
	Count    int
}

// A StuckKind says what shows that a goroutine is stuck.
type StuckKind int

// The kinds, the more serious first.
const (
	// Deadlocked goroutines have waited for a Mutex or RWMutex for a virtual minute, or for one that nothing can unlock.
	Deadlocked StuckKind = iota + 1
	// Leaked goroutines wait for a channel, WaitGroup or Cond that no goroutine that may still run can reach.
	Leaked
)

// String returns the kind as the output words it.
func (k StuckKind) String() string {
	if k == Deadlocked {
		return "probably deadlocked"
	}
	return "leaked"
}

// Resembles reports whether two findings differ at most in their nodes and counts.
func (s Stuck) Resembles(other Stuck) bool {
	s.Node, s.Count = other.Node, other.Count
	return s == other
}

// IndexIn returns the index of the finding that differs at most in its count, or -1.
func (s Stuck) IndexIn(all []Stuck) int {
	return slices.IndexFunc(all, func(other Stuck) bool { return other.Node == s.Node && other.Resembles(s) })
}

// MergeStuck returns the findings of two inspections, which may have seen the same goroutines, in the order of the output.
func MergeStuck(earlier, later []Stuck) []Stuck {
	all := slices.Clone(earlier)
	for _, s := range later {
		if i := s.IndexIn(all); i >= 0 {
			all[i].Count = max(all[i].Count, s.Count)
		} else {
			all = append(all, s)
		}
	}
	slices.SortStableFunc(all, func(a, b Stuck) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Function, b.Function), cmp.Compare(a.Place, b.Place), cmp.Compare(a.Node, b.Node))
	})
	return all
}
