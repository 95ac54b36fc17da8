package protocol

import (
	"strconv"
	"strings"
)

// nats parses the client protocol of NATS. It refuses only requests: the server has no error for a message that awaits no reply.
// See https://docs.nats.io/reference/reference-protocols/nats-protocol.
type nats struct {
	inboxes      map[string]*Request // by the subject of their replies
	unconfirmed  *Request            // the last request, if it has no reply of its own
	flushes      []*Request          // what each PING confirms, in order; nil for a mere ping
	noResponders bool                // the client has asked to be told when a request reaches nobody
}

const (
	natsAcks  = "$JS.ACK."
	natsPulls = ".CONSUMER.MSG.NEXT."
)

func newNATS() parser { return &nats{inboxes: make(map[string]*Request)} }

func beginsNATS(b []byte) bool {
	l, measured := readNATS(b)
	if size := measured.size; l.verb == "PUB" || l.verb == "HPUB" {
		return 0 < size && size <= len(b) && string(b[size-2:size]) == "\r\n"
	}
	return l.verb == "CONNECT" && strings.HasPrefix(l.subject, "{")
}

type natsLine struct{ verb, subject, replyTo string }

// readNATS reads the line that begins a message. The second result has the size of the message, or is short or confused.
func readNATS(b []byte) (l natsLine, _ frame) {
	if !isPrintable(b[:1]) {
		return l, confused
	}
	line, problem := through(b, "\r\n")
	if line == nil {
		return l, problem
	}
	words := strings.Fields(string(line))
	if len(words) == 0 {
		return l, confused
	}
	if l.verb = strings.ToUpper(words[0]); len(words) > 1 {
		l.subject = words[1]
	}
	switch l.verb {
	case "CONNECT", "INFO", "SUB", "UNSUB", "PING", "PONG", "+OK", "-ERR":
		return l, frame{size: len(line)}
	case "PUB", "HPUB", "MSG", "HMSG":
		if l.verb == "PUB" && len(words) == 4 || l.verb == "HPUB" && len(words) == 5 {
			l.replyTo = words[2]
		}
		if n, err := strconv.ParseUint(words[len(words)-1], 10, 30); err == nil && len(words) > 2 {
			return l, frame{size: len(line) + int(n) + len("\r\n")}
		}
	}
	return l, confused
}

// object returns the subject without the parts that differ for each message.
func (l natsLine) object() string {
	switch tokens := strings.Split(l.subject, "."); {
	case l.verb == "CONNECT", l.verb == "UNSUB":
		return ""
	case tokens[0] == "_INBOX":
		return tokens[0]
	case strings.HasPrefix(l.subject, natsAcks):
		return strings.Join(tokens[:min(len(tokens), 4)], ".")
	}
	return l.subject
}

func (p *nats) request(b []byte) frame {
	l, result := readNATS(b)
	if result.size <= 0 || l.verb == "PONG" {
		return result
	}
	if l.verb == "PING" { // which is also how a client learns that its messages have arrived
		p.flushes, p.unconfirmed = append(p.flushes, p.unconfirmed), nil
		return result
	}
	text, ok := head(b, result.size)
	if !ok {
		return short
	}
	r := named(l.verb, l.object(), text)
	r.Settles = strings.HasPrefix(l.subject, natsAcks)
	r.Text = strings.Replace(r.Text, l.subject, "", 1) // an inbox, here or below, has the name of its connection
	if p.unconfirmed = r; l.replyTo != "" {
		r.Text, p.unconfirmed = strings.Replace(r.Text, l.replyTo, "", 1), nil
		remember(p.inboxes, l.replyTo, r)
	}
	if l.verb == "CONNECT" {
		p.noResponders = strings.Contains(strings.ReplaceAll(string(text), " ", ""), `"no_responders":true`)
	}
	// A client library makes its pulls in the background, and may repeat one only when it has expired.
	if p.noResponders && l.replyTo != "" && !strings.Contains(l.subject, natsPulls) {
		r.Refuse = func([]byte) Refusal { return refuseNATS(l.replyTo) }
	}
	return opening(result.size, r)
}

// refuseNATS sends an empty request to a subject without subscribers, so that the server itself answers "no responders".
func refuseNATS(replyTo string) Refusal {
	return Refusal{Forward: []byte("PUB _INBOX." + missingName + " " + replyTo + " 0\r\n\r\n")}
}

func (p *nats) reply(b []byte) frame {
	l, result := readNATS(b)
	switch {
	case result.size <= 0:
	case l.verb == "PONG" && len(p.flushes) > 0:
		result.of, p.flushes = p.flushes[0], p.flushes[1:]
	case l.verb == "MSG", l.verb == "HMSG":
		if result.of = p.inboxes[l.subject]; result.of == nil {
			return opening(result.size, named(l.verb, l.object(), nil))
		}
	}
	return result
}
