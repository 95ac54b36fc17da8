package message

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/protocol"
)

// A Message is a request, the beginning of its reply, a later part of either, or something that a server sends unasked. Under an
// unknown protocol or TLS it is one write.
type Message struct {
	Label   string // one line without values: "POST /install", "reply to POST /install", or Unnamed
	Name    string // from the Namer; if it is set, Label is its first word
	Usual   string // the Label that it would have without a Namer, if that differs
	IsReply bool   // it goes from the server to the dialer
	IsPing  bool   // it only keeps the connection alive, or tidies it up
}

// A Passage is a message on its way from one node to another.
type Passage struct {
	Message
	Link   fault.Target // from the sender to the receiver
	Sent   time.Time
	Held   time.Duration // by a trap
	IsLost bool          // by a trap
}

// A Reader follows one connection. The zero Reader is ready for use.
type Reader struct {
	Name Namer

	follower protocol.Follower
	labels   map[*protocol.Request]string // of the requests whose replies have not begun
	recent   map[half]time.Time           // when the messages of the last streamGap began

	bodies     protocol.Bodies // only with a Name
	unfinished map[*protocol.Body]*unfinished
}

// A half is a request, or its reply.
type half struct {
	of        *protocol.Request
	direction fault.Direction
}

// streamGap tells the messages of a stream, such as the events of a watch, from the writes of one large message. Only the timing
// does: HTTP frames both alike.
const streamGap = time.Millisecond

// maxUnanswered bounds Reader.labels, since some requests never get a reply.
const maxUnanswered = 256

// Read returns the messages that the next bytes of one direction make recognizable. It does not keep b.
func (r *Reader) Read(d fault.Direction, b []byte, sent time.Time) (messages []Message) {
	if r.recent == nil {
		r.recent = make(map[half]time.Time)
	}
	maps.DeleteFunc(r.recent, func(_ half, began time.Time) bool { return sent.Sub(began) >= streamGap })
	var bodies []*protocol.Body
	for _, p := range r.follower.Follow(d, b) {
		m := r.messageOf(d, p, sent)
		var body *protocol.Body
		if r.Name != nil {
			body = r.collect(d, p, m, sent)
		}
		switch {
		case body != nil && !slices.Contains(bodies, body):
			bodies = append(bodies, body)
		case body == nil && m.Label != "":
			messages = append(messages, m)
		}
	}
	for _, body := range bodies {
		messages = append(messages, r.nameBody(body)...)
	}
	if r.Name != nil && !r.follower.IsHTTP() {
		return r.nameWrite(d, b, messages)
	}
	return messages
}

// messageOf returns the message that begins with a piece. If there is none, it has no Label.
func (r *Reader) messageOf(d fault.Direction, p protocol.Piece, sent time.Time) Message {
	label := r.begins(d, p)
	if label == "" && r.resumes(d, p) {
		label = point.LaterIn + labelOf(p.Of)
	}
	if label == "" {
		return Message{}
	}
	r.recent[half{p.Of, d}] = sent
	m := Message{Label: label, IsReply: d == fault.Replies, IsPing: p.Of.Ping}
	if r.Name != nil && strings.HasPrefix(label, point.ReplyTo) {
		m.Usual = point.ReplyTo + labelOf(p.Of) // its request may have a name
	}
	return m
}

// resumes reports whether a piece begins a later message of a stream.
func (r *Reader) resumes(d fault.Direction, p protocol.Piece) bool {
	if p.Of == nil || !p.Payload {
		return false
	}
	_, isRecent := r.recent[half{p.Of, d}]
	isBounded := d == fault.Replies && p.Of.Answered
	return !isRecent && !isBounded
}

// begins returns the label of the message that begins with a piece, or "".
func (r *Reader) begins(d fault.Direction, p protocol.Piece) string {
	switch {
	case p.Of == nil:
		return ""
	case p.Of.Protocol == "" && d == fault.Requests:
		return Unnamed
	case p.Of.Protocol == "":
		return unnamedReply
	case p.Opens && d == fault.Replies:
		return labelOf(p.Of)
	case p.Opens:
		if r.labels == nil || len(r.labels) == maxUnanswered {
			r.labels = make(map[*protocol.Request]string)
		}
		r.labels[p.Of] = labelOf(p.Of)
		return r.labels[p.Of]
	case d == fault.Replies && r.labels[p.Of] != "":
		defer delete(r.labels, p.Of)
		return point.ReplyTo + r.labels[p.Of]
	}
	return ""
}
