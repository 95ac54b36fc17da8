package traffic

import (
	"slices"
	"time"
)

// An Operation identifies an operation of a history. The zero Operation is none.
type Operation struct {
	Client int           `json:"client"`
	Call   time.Duration `json:"t"` // on the clock of the events
}

// HasOperation reports whether the message is known to belong to an operation.
func (m *Message) HasOperation() bool { return m.Op != Operation{} }

// A Witness has the operations that prove an anomaly, with their names: "2".
type Witness map[Operation]string

// Has reports whether a message belongs to one of the operations.
func (w Witness) Has(m *Message) bool { return m.HasOperation() && w[m.Op] != "" }

// FollowedIn returns w if some of the messages belong to it, and otherwise nil.
func (w Witness) FollowedIn(messages []Message) Witness {
	if slices.ContainsFunc(messages, func(m Message) bool { return w.Has(&m) }) {
		return w
	}
	return nil
}

// Excludes reports whether a message is known to belong to an operation that has no part in the proof. One without an operation,
// such as a heartbeat, may still be the cause. A nil Witness excludes nothing.
func (w Witness) Excludes(m *Message) bool { return w != nil && m.HasOperation() && !w.Has(m) }
