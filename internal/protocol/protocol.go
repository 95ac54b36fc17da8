// Package protocol splits the two byte streams of a connection into messages, names the requests, pairs them with their replies,
// and knows how a server would refuse one. It does no I/O.
//
// Each protocol is one file with a parser, and one row of the table below. A parser only measures and describes; a [Splitter]
// cuts the bytes, so no mistake of a parser can alter them. What no parser understands is split as it was read.
package protocol

import (
	"bytes"
	"time"
)

// A Request is a message that begins an exchange. A server's message that answers nothing, such as a delivery, is one too.
type Request struct {
	Protocol string    // "" if that is unknown
	Commands []Command // nil if they are unknown
	Text     string    // the beginning of the message, by which it is told from others
	Size     int       // in bytes, without the parts that only follow in later frames; 0 for a server's message
	Access   Access
	Effect   Effect // only for SQL, and once the reply is complete

	Encrypted bool
	Ping      bool // it only keeps the connection alive, or tidies it up
	LogsIn    bool // it only sets the connection up
	Answered  bool // only for HTTP1: its reply is complete, or has a known length
	Settles   bool // it tells a broker that a message is done with
	Movable   bool // other requests on the connection may overtake it

	// Refuse, unless it is nil, says how to refuse the request. It gets the bytes of the opening piece.
	Refuse func(opening []byte) Refusal
	// Deadlock is like Refuse, for an error that rolls back the whole transaction where that of Refuse undoes one statement.
	// It is nil outside a transaction.
	Deadlock func(opening []byte) Refusal
	// Oversized says that Refuse is nil only because the request is too large.
	Oversized bool

	uncounted bool // see query
	isGRPC    bool
}

// A Command is what a request asks for. Replay commands depend on Verb and Object; the other fields are only for labels.
type Command struct {
	Verb   string // is defined by the protocol or by a schema, and so is no secret
	Object string // a key, a path or a statement, which may contain secrets

	Topic   string  // the topics, the stream or the routing key; if set, it says more than Object, and may contain secrets too
	Outline Outline // of a statement
}

// A Refusal makes a request fail, and leaves the server as a real error would.
type Refusal struct {
	Forward []byte // the server gets this instead of the opening piece
	Answer  []byte // the dialer gets this at once
	// Rewrite, unless it is nil, replaces each piece of the server's reply to Forward. That keeps a pipeline's replies in order.
	Rewrite func(piece []byte) []byte
	// KeepRest lets the later pieces of the request pass. Otherwise they are dropped.
	KeepRest bool
}

// refusedBy is in the text of each made-up error, so that nobody looks for its cause in the server.
const refusedBy = "injected by dist"

// missingName is a name that no server knows.
const missingName = "refused_by_dist"

// A parser follows one connection. Each method gets bytes that begin at a frame, and describes that frame. If it returns short,
// it is called again with more bytes.
type parser interface {
	request(b []byte) frame
	reply(b []byte) frame
}

// A frame is a unit of a protocol. It may be longer than the bytes from which it was parsed.
type frame struct {
	size    int
	of      *Request // see Piece
	opens   bool
	payload bool
	header  int // so many bytes at the beginning are not payload, and get a piece of their own
}

var (
	short    = frame{}
	confused = frame{size: -1}
)

// window is how many bytes of a message a parser waits for, and by which it identifies a request.
const window = 16 << 10

// maxWhole replaces window where the end of a message matters, as it does for refusing a batch. The cost of waiting grows with
// the square of the size.
const maxWhole = 2 << 20

// maxPending bounds what a parser remembers, such as requests until their replies come, since some never do.
const maxPending = 1 << 12

// A protocol is one row of the table.
type protocol struct {
	name string
	// begins reports whether b begins with a request, which need not be the first of its connection.
	begins func(b []byte) bool
	parser func() parser
	// timeout is how long to wait for the rest of a frame before its beginning is passed on.
	timeout time.Duration
	atomic  bool // the server handles each request as a whole; see Access
}

// HTTP1 is the name of a protocol whose servers may close an idle connection at any time.
const HTTP1 = "HTTP/1"

// HTTP2 is the name of a protocol whose requests on one connection run in parallel.
const HTTP2 = "HTTP/2"

// Redis is the name of a protocol whose objects are keys.
const Redis = "Redis"

const usualTimeout = 100 * time.Millisecond

var protocols = []protocol{
	{HTTP1, beginsHTTP1, func() parser { return new(http1) }, usualTimeout, false},
	// Refusals and Movable requests are inserted between frames, so those have to pass whole.
	{HTTP2, beginsHTTP2, newHTTP2, 5 * time.Second, false},
	{"PostgreSQL", beginsPostgres, newPostgres, usualTimeout, false},
	{Redis, beginsRedis, func() parser { return new(redis) }, usualTimeout, true},
	{"NATS", beginsNATS, newNATS, usualTimeout, false},
	{"AMQP", beginsAMQP, newAMQP, usualTimeout, true},
	{"MongoDB", beginsMongoDB, func() parser { return new(mongodb) }, usualTimeout, false},
	{"Kafka", beginsKafka, newKafka, usualTimeout, true},
	{"MySQL", beginsMySQL, newMySQL, usualTimeout, false},
}

// head returns as much of a frame as fits into the window. ok is false if that has not arrived yet.
func head(b []byte, size int) (_ []byte, ok bool) { return prefix(b, min(size, window)) }

// whole is like head, for maxWhole.
func whole(b []byte, size int) (_ []byte, ok bool) { return prefix(b, min(size, maxWhole)) }

func prefix(b []byte, n int) (_ []byte, ok bool) {
	if n <= len(b) {
		return b[:n], true
	}
	return nil, false
}

// named returns a request with one command.
func named(verb, object string, text []byte) *Request {
	return &Request{Commands: []Command{{Verb: verb, Object: object}}, Text: string(text)}
}

// handshake returns a request that only sets the connection up.
func handshake(verb string) *Request {
	return &Request{Commands: []Command{{Verb: verb}}, Access: readOnly, LogsIn: true}
}

// opening returns the frame with which a request begins.
func opening(size int, r *Request) frame { return frame{size: size, of: r, opens: true} }

// through returns b up to and including a delimiter. If there is none, it returns nil, and short or confused.
func through(b []byte, delimiter string) ([]byte, frame) {
	const longest = 4 * window
	switch i := bytes.Index(b[:min(len(b), longest)], []byte(delimiter)); {
	case i >= 0:
		return b[:i+len(delimiter)], frame{}
	case len(b) >= longest:
		return nil, confused
	}
	return nil, short
}

// remember adds an entry to a map that has at most maxPending.
func remember[K comparable, V any](m map[K]V, key K, value V) {
	if len(m) >= maxPending {
		clear(m)
	}
	m[key] = value
}

func isPrintable(b []byte) bool {
	return !bytes.ContainsFunc(b, func(r rune) bool { return r < ' ' || r > '~' })
}
