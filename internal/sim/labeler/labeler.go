// Package labeler finds the messages in the effects of a simulation's trace, and labels them.
package labeler

import (
	"hash/fnv"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/message"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A Labeler reads one trace.
type Labeler struct {
	name    message.Namer
	readers map[uint32]*message.Reader // by connection; nil once some of its bytes are missing
}

// New returns a Labeler. name may be nil.
func New(name message.Namer) *Labeler {
	return &Labeler{name: name, readers: make(map[uint32]*message.Reader)}
}

// Hash identifies the argument of a message.Namer.
func Hash(data []byte) uint64 {
	h := fnv.New64a()
	h.Write(data)
	return h.Sum64()
}

// Read returns the messages between two hosts that the next effect makes recognizable.
func (l *Labeler) Read(e sched.Effect) []message.Message {
	switch {
	case e.Who == e.Object:
		return nil
	case e.Verb == sched.SendsDatagram:
		return []message.Message{l.name.Apply(message.Message{Label: "a datagram"}, e.Data)}
	case e.Verb == sched.Dials:
		return []message.Message{{Label: traffic.Dial}}
	case e.Conn == 0:
		return nil
	}
	if _, isKnown := l.readers[e.Conn]; !isKnown {
		l.readers[e.Conn] = &message.Reader{Name: l.name}
	}
	sent := time.Time{}.Add(e.At)
	switch {
	case e.Data == nil, l.readers[e.Conn] == nil:
		l.readers[e.Conn] = nil
		return []message.Message{{Label: message.Unnamed, IsReply: e.IsReply}}
	case e.IsReply:
		return l.readers[e.Conn].Read(fault.Replies, e.Data, sent)
	}
	return l.readers[e.Conn].Read(fault.Requests, e.Data, sent)
}
