// Package traffic stores the messages of a run beside its events, for the report. It keeps their labels and names, and never their contents.
// docs/reference/events.md has the format.
package traffic

import (
	"cmp"
	"fmt"
	"time"
)

// A Record is the contents of a file.
type Record struct {
	Messages []Message // in order of At
	Notes    []string  // sentences that say what the record lacks
}

// A Message is a request, a reply, a datagram, or a dial that has failed or was late.
type Message struct {
	At      time.Duration `json:"t"`              // when it was sent, on the clock of the events
	Dur     time.Duration `json:"dur,omitempty"`  // until it arrived, if that is known
	From    string        `json:"from,omitempty"` // "": the test process
	To      string        `json:"to,omitempty"`
	Label   string        `json:"label"`
	Name    string        `json:"name,omitempty"` // from the test's NameMessages; Label is its first word
	IsReply bool          `json:"reply,omitempty"`
	IsPing  bool          `json:"ping,omitempty"`
	Fate    Fate          `json:"fate,omitempty"`

	IsRefused    bool      `json:"refused,omitempty"`    // a dial that has arrived, and found no listener
	IsUnanswered bool      `json:"unanswered,omitempty"` // a request of an operation that has arrived, and got no reply
	Op           Operation `json:"op,omitzero"`          // the one that has caused it, if that is known
}

// Observer is the client of the operations by which an observation asks the nodes. Their messages are dist's own, and are left out.
const Observer = -1

// Dial is the label of an attempt to connect. It arrives when the dialer has the answer.
const Dial = "a dial"

// A Fate says what has become of a message.
type Fate string

// The fates of messages.
const (
	OnTime  Fate = ""
	Late    Fate = "late"
	Lost    Fate = "lost"
	Pending Fate = "pending" // it had not arrived when the record ended, and may have been on its way
)

// Title returns the name of the message, or else its label.
func (m *Message) Title() string { return cmp.Or(m.Name, m.Label) }

// End returns when the message arrived, or else when it was sent.
func (m *Message) End() time.Duration { return m.At + m.Dur }

// Arrives reports whether the message has reached its receiver.
func (m *Message) Arrives() bool { return m.Fate == OnTime || m.Fate == Late }

// IsLateOrLost reports whether a fault is known to have affected the message.
func (m *Message) IsLateOrLost() bool { return m.Fate == Late || m.Fate == Lost }

// IsInVain reports whether the message has arrived in time, but its sender has not got what it wanted.
func (m *Message) IsInVain() bool { return m.IsRefused || m.IsUnanswered }

// Outcome describes the message's fate: "arrives 4s late".
func (m *Message) Outcome() string {
	switch {
	case m.IsRefused:
		return "is refused"
	case m.IsUnanswered:
		return "gets no reply"
	case m.Fate == Lost && m.Label == Dial:
		return "gets no answer"
	case m.Fate == Late:
		return fmt.Sprintf("arrives %v late", m.Dur.Round(time.Millisecond))
	case m.Fate == Lost:
		return "is lost"
	case m.Fate == Pending:
		return "has not arrived by the end"
	}
	return "arrives"
}

// String returns "POST /install from ctl-1 to store-2 is lost".
func (m *Message) String() string {
	return fmt.Sprintf("%s from %s to %s %s", m.Title(), cmp.Or(m.From, "the test"), cmp.Or(m.To, "the test"), m.Outcome())
}
