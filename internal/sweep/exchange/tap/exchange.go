package tap

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol"
)

// Limits. A sweep is meant for one short request.
const (
	MaxTurns     = 200
	MaxExchanges = 2000 // of one run, including background traffic
	maxText      = 4096 // the number of bytes that are kept of a request; replies are not kept
)

// The errors for a scenario beyond those limits.
var (
	ErrTooLong  = fmt.Errorf("the request has more than %d exchanges: sweep a part of it", MaxTurns)
	ErrOverflow = fmt.Errorf("one run has more than %d exchanges: sweep a shorter request, or poll less often", MaxExchanges)
)

const (
	// large is the size in bytes above which the sizes of requests count as equal.
	large = protocol.Large
	// recordOverhead is what TLS 1.3 adds to each write, in bytes.
	recordOverhead = 22
	// maxControl is the size in bytes of a TLS record with a window update and two pings of HTTP/2.
	maxControl = recordOverhead + 13 + 2*17
)

// idMark replaces the run's id in texts.
const idMark = protocol.IDMark

// An Exchange is a request and its reply. In an unknown protocol, those are the bytes that the dialer has written at once, and
// the bytes that came back before its next write.
type Exchange struct {
	Link  fault.Target
	Group string // of the server
	At    time.Time

	Size      int // see protocol.Request
	ReplySize int
	Latency   time.Duration // until the last bytes of the reply

	// Pushed says that the request, if any, was sent before the run, as with a subscription or a blocking pop.
	Pushed bool
	// Refused says that an outage has kept the request from the server, or that it was refused as a retry.
	Refused bool

	protocol string // "" if that is unknown
	commands string // see describe; "" if they are unknown
	label    string // of the commands; see Name
	form     string // see protocol.Form
	wording  wording
	access   protocol.Access
	text     string // "" if encrypted
	read     string // the text of the whole read that had the request; see Script.Find
	sum      uint32 // a checksum of all bytes of the request and the reply
	payload  int    // bytes of the reply; see protocol.Piece
	upload   int    // the same for the request
	parts    int    // the number of pieces that those have come in
	folded   int    // how many later requests count as part of this one; see maxPipeline

	encrypted, ping, settles, movable, refusable bool // see protocol.Request
	mayDeadlock, oversized, logsIn               bool // see protocol.Request
	pipelined                                    bool // an earlier request came in the same read
	hasID                                        bool
	restHasID                                    bool // only a later piece of the request has the id, so a trap cannot go by it
	noRows                                       bool // see protocol.Effect
	replyHasID                                   bool
	ofOther                                      bool
	gated                                        bool // a gate has seen it

	number int       // among all exchanges of the tap
	dial   int       // how many dials to the server's group it takes in a run to send the request; 0 if it takes none of its own
	prev   *Exchange // on the same connection, in the same run; may be nil

	name *name // see Script.name; nil until then
}

// A Recording is the traffic of one run.
type Recording struct {
	Exchanges []*Exchange // in order
	Returned  time.Time   // when the test's request returned
	Ended     time.Time
	Overflow  bool // there were more than MaxExchanges
}

// CheckLength tells from two runs that a request is beyond the limits, if that is plain. Polls and one-time work do not repeat
// so exactly, so it takes more runs to judge those. One node serves up to perNode requests in a run.
func CheckLength(earlier, later *Recording, perNode int) error {
	switch n := later.longest(); {
	case later.Overflow:
		return ErrOverflow
	case n > perNode*MaxTurns && n == earlier.longest():
		return ErrTooLong
	}
	return nil
}

// longest returns the most requests with the id that one node has sent.
func (r *Recording) longest() (most int) {
	counts := make(map[int]int)
	for _, e := range r.Exchanges {
		if e.IsWork() && e.hasID && !e.ofOther && !e.pipelined {
			counts[e.Link.From]++
			most = max(most, counts[e.Link.From])
		}
	}
	return most
}

// OfClient reports whether the test has sent the request.
func (e *Exchange) OfClient() bool { return e.Link.From == fault.Client }

// IsWork reports whether a node has sent the request during the run, and not just to maintain its connection.
func (e *Exchange) IsWork() bool { return !e.OfClient() && !e.Pushed && !e.ping }

// OfOther reports whether a node outside the service has sent the request; see [Tap.OpenOther].
func (e *Exchange) OfOther() bool { return e.ofOther }

// Access returns what the request does to the server's data.
func (e *Exchange) Access() protocol.Access { return e.access }

// SendsID reports whether any part of the request contains the run's id.
func (e *Exchange) SendsID() bool { return e.hasID || e.restHasID }

// HasID reports whether the beginning of the request contains the run's id.
func (e *Exchange) HasID() bool { return e.hasID }

// Text returns the beginning of the request, for comparing. It may contain secrets.
func (e *Exchange) Text() string { return e.text }

// IsEncrypted reports whether the connection uses TLS.
func (e *Exchange) IsEncrypted() bool { return e.encrypted }

// IsParsed reports whether the protocol is known, which it never is under TLS.
func (e *Exchange) IsParsed() bool { return e.protocol != "" }

// MayHaveID reports whether the request or the reply contains the run's id, or cannot be read.
func (e *Exchange) MayHaveID() bool { return e.encrypted || e.concernsID() }

// Limit says what a sweep cannot do with the exchange because of its size, if it tries refusals or not; "" if there is nothing.
func (e *Exchange) Limit(refusals bool) string {
	switch {
	case e.folded > 0:
		return fmt.Sprintf("stands for the last %d commands of a pipeline of over %d", e.folded+1, maxPipeline)
	case e.oversized && refusals && !e.OfClient():
		return "is too large for dist to inject an error reply"
	}
	return ""
}

// Prepares reports whether the request only prepares a statement.
func (e *Exchange) Prepares() bool { return strings.HasPrefix(e.commands, "prepare ") }

// IsExecutedBy reports whether e only prepares a statement that the next request on its connection executes. There is no such
// request if the server has rejected the statement.
func (e *Exchange) IsExecutedBy(next *Exchange) bool {
	if !e.Prepares() || next.prev != e || next.Prepares() {
		return false
	}
	statement, _, _ := strings.Cut(strings.TrimPrefix(e.commands, "prepare "), ";")
	return next.commands == "" || strings.Contains(next.commands, statement)
}

// Previous returns the exchange before e on its connection, pings aside; nil if the run has had none.
func (e *Exchange) Previous() *Exchange { return e.prev }

// fetches reports whether e is the exchange from which a node learns the id, as when a poll finds a job.
func (e *Exchange) fetches() bool { return e.replyHasID && !e.hasID && !e.restHasID }

func (e *Exchange) concernsID() bool { return e.hasID || e.restHasID || e.replyHasID }

// sameRoute reports whether two exchanges go to the same group, and are both from the client or both from nodes. It ignores which
// nodes take part: any worker may get a job.
func (e *Exchange) sameRoute(other *Exchange) bool {
	return e.Group == other.Group && e.OfClient() == other.OfClient()
}

// words returns the words of the request, sorted, because maps are encoded in any order.
func (e *Exchange) words() []string {
	words := wordsOf(e.text + " " + e.commands)
	if e.hasID {
		words = append(words, idMark)
	}
	slices.Sort(words)
	return slices.Compact(words)
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
func isDigit(r rune) bool  { return '0' <= r && r <= '9' }

// wordsOf splits a text into words. Numbers and times are none.
func wordsOf(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return !isLetter(r) && !isDigit(r) && r != '_' })
	return slices.DeleteFunc(words, func(w string) bool { return len(w) < 3 || isDigit(rune(w[0])) })
}
