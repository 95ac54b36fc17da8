package network

import (
	"fmt"
	"time"
)

// A Pair is one direction of traffic between two nodes of a cluster, by index:
// what From sends to To, whoever opened the connection. The index -1 stands for
// the test, and the commands that it has started.
type Pair struct{ From, To int }

// A Condition is what happens to the traffic of a Pair. The zero value is a
// link without faults.
type Condition struct {
	Cut       bool          // nothing arrives
	Delay     time.Duration // everything arrives so much later
	Jitter    time.Duration // and up to so much more, at random; order is kept
	Bandwidth int64         // bytes a second; 0: as many as the machine bears
	Loss      float64       // the part of the packets that is lost, by chance: 0 to 1
	Seed      uint64        // Loss and Jitter follow from it, where the backend decides that

	// These fractions of the datagrams are up to Lag late, or arrive again then. Only the backend "links" does that.
	Reorder, Duplicate float64
	Lag                time.Duration
}

// Faults are the faults of one cluster's network. It is safe for concurrent use.
type Faults interface {
	// Backend is the name by which [network] faults chooses it.
	Backend() string
	// Set has exactly these conditions hold from now on, and every other pair
	// have none. It returns when they do: nothing crosses a pair that is cut,
	// also of connections that were there before, and what was held up on one
	// that is not flows again. An error says that something goes, or went, past the
	// faults; the conditions hold all the same. But where it is an *Unsupported
	// error, nothing has changed.
	Set(conditions map[Pair]Condition) error
	// Reset ends the connections between the nodes of each pair, in both
	// directions, as if both ends had sent a reset. It returns how many.
	Reset(pairs []Pair) (int, error)
	// Close ends all that there is. The nodes must have ended.
	Close() error
}

// An Unsupported error is a fault that a backend cannot make, here or anywhere.
// A backend never imitates such a fault.
type Unsupported struct {
	Fault   string // "packet loss"
	Backend string
	Why     string
}

func (e *Unsupported) Error() string {
	return fmt.Sprintf("%s is unsupported here: network faults are injected by %q, and %s", e.Fault, e.Backend, e.Why)
}
