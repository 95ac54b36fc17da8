package exchange

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// Limits. A sweep is meant for one short request.
const (
	MaxTurns     = 200
	MaxExchanges = 2000 // of one run, including background traffic
	maxText      = 4096 // the number of bytes that are kept of a request; replies are not kept
)

const (
	// large is the size in bytes from which a request may take several writes. Sizes above it count as equal.
	large = 1024
	// recordOverhead is what TLS 1.3 adds to each write, in bytes.
	recordOverhead = 22
	// maxControl is the size in bytes of a TLS record with a window update and two pings of HTTP/2.
	maxControl = recordOverhead + 13 + 2*17
)

// idMark replaces the run's id in texts.
const idMark = "<id>"

// An Exchange consists of the bytes that the dialer of a connection has written at once, and the bytes that came back before its
// next write.
type Exchange struct {
	Link  fault.Target
	Group string // of the server
	At    time.Time

	Size      int // of the first read of the request, in bytes
	ReplySize int
	Latency   time.Duration // until the last bytes of the reply

	// Pushed says that the request, if any, was sent before the run, as with a subscription or a blocking pop.
	Pushed bool
	// Refused says that an outage has kept the request from the server.
	Refused bool

	text       string // "" if encrypted
	encrypted  bool
	hasID      bool
	replyHasID bool
	prev       *Exchange // on the same connection, in the same run; may be nil

	name *name // see Script.name; nil until then
}

// A Recording is the traffic of one run.
type Recording struct {
	Exchanges []*Exchange // in order
	Returned  time.Time   // when the test's request returned
	Overflow  bool        // there were more than MaxExchanges
}

// OfClient reports whether the test has sent the request.
func (e *Exchange) OfClient() bool { return e.Link.From == fault.Client }

// fetches reports whether e is the exchange from which a node learns the id, as when a poll finds a job.
func (e *Exchange) fetches() bool { return e.replyHasID && !e.hasID }

func (e *Exchange) concernsID() bool { return e.hasID || e.replyHasID }

// sameRoute reports whether two exchanges go to the same group, and are both from the client or both from nodes. It ignores which
// nodes take part: any worker may get a job.
func (e *Exchange) sameRoute(other *Exchange) bool {
	return e.Group == other.Group && e.OfClient() == other.OfClient()
}

// words returns the words of the request, sorted, because maps are encoded in any order. Numbers and times are not words.
func (e *Exchange) words() []string {
	words := strings.FieldsFunc(e.text, func(r rune) bool { return !isLetter(r) && !isDigit(r) && r != '_' })
	words = slices.DeleteFunc(words, func(w string) bool { return len(w) < 3 || isDigit(rune(w[0])) })
	if e.hasID {
		words = append(words, idMark)
	}
	slices.Sort(words)
	return slices.Compact(words)
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
func isDigit(r rune) bool  { return '0' <= r && r <= '9' }

// isTLS reports whether b begins with the header of a TLS record (RFC 8446, section 5.1).
func isTLS(b []byte) bool {
	return len(b) > 5 && 20 <= b[0] && b[0] <= 23 && b[1] == 3 && 1 <= b[2] && b[2] <= 3
}
