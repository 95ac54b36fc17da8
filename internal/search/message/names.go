package message

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/protocol"
	"github.com/distkit/dist/internal/text/clip"
	"github.com/distkit/dist/internal/text/secret"
)

// This file gives messages the names that the test has for them.

// A Namer is the function of dist.Cluster.NameMessages. It may be nil.
type Namer func(data []byte) string

// The most characters of a name, and of its first word.
const (
	maxName = 200
	maxKind = 60
)

// withoutMarks removes what has a meaning in the name of a point: see point.Or.
var withoutMarks = strings.NewReplacer("|", " ", point.AnyMessage, " ")

// Apply returns m with the name of its data, if that has one.
func (name Namer) Apply(m Message, data []byte) Message {
	if name == nil || len(data) == 0 {
		return m
	}
	text := strings.ToValidUTF8(name(slices.Clone(data)), "\uFFFD") // a decoder may work in place
	words := strings.Fields(withoutMarks.Replace(WithoutSecrets(text)))
	if len(words) == 0 {
		return m
	}
	m.Usual = cmp.Or(m.Usual, m.Label)
	m.Label = clip.Width(words[0], maxKind)
	m.Name = clip.Width(strings.Join(strings.Fields(secret.Mask(text)), " "), maxName)
	return m
}

// An unfinished is a request or a reply of HTTP whose body may have more to name.
type unfinished struct {
	of         *protocol.Request
	head       Message   // what it is without a name
	isRequired bool      // head has not been reported in any form
	written    time.Time // when its body last grew
}

// maxUnfinished bounds Reader.unfinished, since some bodies never end.
const maxUnfinished = 1024

// nameWrite returns the messages of a protocol other than HTTP, of which the test's function gets each write.
func (r *Reader) nameWrite(d fault.Direction, b []byte, usual []Message) []Message {
	m := Message{Label: Unnamed, IsReply: d == fault.Replies}
	if usual != nil {
		m.Label = usual[0].Label
	}
	if m = r.Name.Apply(m, b); m.Name != "" {
		return []Message{m}
	}
	return usual
}

// collect adds a piece to its body, and returns that; nil if it has none. begun is the message that the piece begins, or has no Label.
func (r *Reader) collect(d fault.Direction, p protocol.Piece, begun Message, sent time.Time) *protocol.Body {
	for body, u := range r.unfinished {
		if sent.Sub(u.written) >= streamGap && u.of == p.Of {
			body.Discard() // it had no name, and is not the beginning of what comes now
		}
	}
	body := r.bodies.Add(d, p)
	if body == nil {
		return nil
	}
	if r.unfinished == nil || len(r.unfinished) == maxUnfinished {
		r.unfinished = make(map[*protocol.Body]*unfinished)
	}
	u := r.unfinished[body]
	if u == nil {
		u = &unfinished{head: Message{Label: point.LaterIn + labelOf(p.Of), IsReply: d == fault.Replies}}
		r.unfinished[body] = u
	}
	if u.of, u.written = p.Of, sent; begun.Label != "" && !u.isRequired {
		u.head, u.isRequired = begun, true
	}
	return body
}

// nameBody returns the messages that a body has become ready for. A header is reported only with its body, since that has the name.
func (r *Reader) nameBody(body *protocol.Body) (messages []Message) {
	u := r.unfinished[body]
	if u == nil {
		return nil
	}
	offer := func(data []byte) (isNamed bool) {
		m := r.Name.Apply(u.head, data)
		if m.Name != "" || u.isRequired {
			messages, u.isRequired = append(messages, m), false
		}
		if m.Name != "" && !m.IsReply && r.labels[u.of] != "" {
			r.labels[u.of] = m.Label // for its reply
		}
		return m.Name != ""
	}
	for data, ok := body.Take(); ok; data, ok = body.Take() {
		offer(data)
	}
	if !body.IsAwaited() && offer(body.Peek()) {
		body.Discard()
	}
	if body.HasEnded {
		delete(r.unfinished, body)
	}
	return messages
}
