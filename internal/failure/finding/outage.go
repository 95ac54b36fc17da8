package finding

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/text/testify"
)

// A Span is a stretch of time, by the clock of Now.
type Span struct{ From, To time.Duration }

var began = time.Now()

// Now returns the age of this process. Unlike a time.Time, that stays monotonic in JSON.
func Now() time.Duration { return time.Since(began) + 1 } // never the zero of an unset Span

// At returns what Now returned at some time.
func At(t time.Time) time.Duration { return t.Sub(began) + 1 }

// Since returns the span from a value of Now until now.
func Since(from time.Duration) Span { return Span{from, Now()} }

// IsNetworkError reports whether the text of an error looks like the result of talking to a node that is down. It matches text,
// because only the text survives a call on a node or an assertion library.
func IsNetworkError(text string) bool {
	return containsAny(text, "connection refused", "connection reset", "broken pipe", "i/o timeout", "EOF", "no route to host",
		"connection timed out", "use of closed network connection", "deadline exceeded", "actively refused", "forcibly closed")
}

// SaysUnanswered reports whether a message may only mean that a node did not answer.
func SaysUnanswered(text string) bool {
	return IsNetworkError(text) || testify.GaveUp(text) || containsAny(text, "[DIST-NODE-", "Unavailable", "Bad Gateway", "server closed", "bad connection")
}

func containsAny(text string, phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(text, phrase) })
}

// Futile returns the error of a wait that a known crash has ended.
func Futile() error {
	const text = "a node is down after a known crash"
	return Finding{Kind: Timeout, Quote: text}.Text(text)
}
