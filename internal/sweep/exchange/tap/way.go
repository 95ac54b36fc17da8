package tap

// A Way is how an exchange is broken. Its values are those of explore.Only, and are part of replay commands and
// of recorded events.
type Way string

// The ways.
const (
	LostReply   Way = "lost-reply"
	EOF         Way = "eof"
	LostRequest Way = "lost-request"
	Kill        Way = "kill"
	Held        Way = "held"
	Late        Way = "late"
	Outage      Way = "outage"
	ReplyOutage Way = "reply-outage"

	ErrorReply   Way = "error-reply"
	PartialReply Way = "partial-reply"
	Refused      Way = "refused"

	RepeatedError  Way = "repeated-error"
	Deadlock       Way = "deadlock"
	PartialRequest Way = "partial-request"
)

// What a sweep of two requests does to an exchange. These are not among Ways.
const (
	Preempted Way = "preempted"
	Together  Way = "together"
)

// Ways lists the ways in the order of a sweep: ways that are quick, and simple to explain, come first.
var Ways = []Way{LostReply, LostRequest, Kill, Held, EOF, ErrorReply, Deadlock, PartialReply, PartialRequest, Late, Outage, ReplyOutage, RepeatedError, Refused}

var explanations = map[Way]string{
	LostReply:   "its reply is lost, and the connection is reset",
	EOF:         "its reply is lost, and the connection is closed",
	LostRequest: "its request is lost, and the connection is reset",
	Kill:        "the process is killed before the reply arrives",
	Held:        "its request is held while a second call serves the same id",
	Late:        "the connection is reset, and the request arrives after the retry",
	Outage:      "its request is lost, and the link stays down",
	ReplyOutage: "its reply is lost, and the link stays down",

	ErrorReply:   "the server refuses it with an error",
	PartialReply: "its reply ends halfway, and the connection is reset",
	Refused:      "its dial is refused, and the server stays down",

	RepeatedError:  "the server refuses it with an error, and its retries too",
	Deadlock:       "the server reports a deadlock, and rolls back the transaction",
	PartialRequest: "its request ends halfway, and the connection is reset",

	Preempted: "it is held while the other request runs",
	Together:  "it reaches the server together with a write of the other request",
}

// Explain returns a clause that says what happens to the exchange; "" for an unknown way.
func (w Way) Explain() string { return explanations[w] }

// LosesReply reports whether the request passes as usual, so that the server acts.
func (w Way) LosesReply() bool {
	return w == LostReply || w == EOF || w == Kill || w == ReplyOutage || w == PartialReply
}

// IsOutage reports whether the link stays down, so that a client library's own retries fail too.
func (w Way) IsOutage() bool { return w == Outage || w == ReplyOutage }

// IsRefusal reports whether the server answers with an error.
func (w Way) IsRefusal() bool { return w == ErrorReply || w == RepeatedError || w == Deadlock }
