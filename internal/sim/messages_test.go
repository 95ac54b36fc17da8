package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

func TestMessagesOfTrace(t *testing.T) {
	const ms = time.Millisecond
	get := []byte("GET /key/7 HTTP/1.1\r\nHost: a\r\n\r\n")
	r := messagesOf([]sched.Effect{
		{At: 1 * ms, Who: job.TestHost, Verb: "writes locally to", Object: "a", Arrived: 2 * ms},
		{At: 2 * ms, Who: job.TestHost, Object: "a", Conn: 1, Data: get, Arrived: 3 * ms},
		{At: 3 * ms, Who: "a", Object: job.TestHost, Conn: 1, IsReply: true, Data: []byte("HTTP/1.1 204 No Content\r\n\r\n"), Arrived: 53 * ms},
		{At: 4 * ms, Who: "a", Object: "b", Conn: 2, Data: get},
		{At: 5 * ms, Who: "a", Object: "c", Conn: 3, Data: get, InFlight: true},
		{At: 6 * ms, Who: "a", Verb: sched.SendsDatagram, Object: "c", Data: get},
		{At: 102 * ms, Who: "a", Object: "b", Conn: 5, Arrived: 103 * ms},
		{At: 200 * ms, Who: "a", Verb: sched.Dials, Object: "b", Arrived: 207 * ms},
		{At: 300 * ms, Who: "a", Verb: sched.Dials, Object: "b", Arrived: 350 * ms},
		{At: 400 * ms, Who: "a", Verb: sched.Dials, Object: "b", Arrived: 401 * ms, Refused: true},
		{At: 500 * ms, Who: "a", Verb: sched.Dials, Object: "b"},
	}, nil, nil)
	var got []string
	for _, m := range r.Messages {
		got = append(got, m.String())
	}
	want := []string{
		"GET /key/… from the test to a arrives",
		"reply to GET /key/… from a to the test arrives 50ms late",
		"GET /key/… from a to b is lost",
		"GET /key/… from a to c has not arrived by the end",
		"a datagram from a to c is lost",
		"a write from a to b arrives",
		"a dial from a to b arrives 50ms late",
		"a dial from a to b is refused",
		"a dial from a to b gets no answer",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
	if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "messages have no labels") {
		t.Errorf("notes: %q", r.Notes)
	}
}

func TestSharedConnectionsHaveNoOperations(t *testing.T) {
	operations := []job.Operation{{Client: 7, Call: 1}, {Client: 8, Call: 2}}
	write := func(label uint32, isReply bool, data string) sched.Effect {
		return sched.Effect{Who: "a", Object: "b", Conn: 1, Label: label, IsReply: isReply, Data: []byte(data)}
	}
	for name, c := range map[string]struct {
		trace      []sched.Effect
		isFollowed bool
	}{
		"in turn":         {[]sched.Effect{write(1, false, "?"), write(1, true, "!"), write(2, false, "?"), write(2, true, "!")}, true},
		"unlabeled reply": {[]sched.Effect{write(1, false, "?"), write(0, true, "!")}, true},
		"one writer":      {[]sched.Effect{write(1, false, "?"), write(1, true, "!"), write(2, false, "?"), write(1, true, "!")}, false},
		"HTTP/2":          {[]sched.Effect{write(1, false, "?"), write(1, false, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")}, false},
	} {
		r := messagesOf(c.trace, operations, nil)
		if isFollowed := r.Messages[0].Op.Client == 7; isFollowed != c.isFollowed || isFollowed != (r.Notes == nil) {
			t.Errorf("%s: got %+v", name, r)
		}
	}
}

func TestRequestsOfObservationsAreLeftOut(t *testing.T) {
	request := func(label uint32) sched.Effect {
		return sched.Effect{Who: job.TestHost, Object: "a", Conn: 1, Label: label, Data: []byte("?")}
	}
	reply := sched.Effect{Who: "a", Object: job.TestHost, Conn: 1, Label: 1, IsReply: true, Data: []byte("!")}
	r := messagesOf([]sched.Effect{request(1), reply, request(2), reply}, []job.Operation{{Client: traffic.Observer}, {Client: 7, Call: 1}}, nil)
	if len(r.Messages) != 2 || r.Messages[0].Op.Client != 7 || r.Messages[1].HasOperation() || r.Notes != nil {
		t.Errorf("got %+v, want the client's request, and a reply without an operation", r)
	}
}

func TestUnansweredRequest(t *testing.T) {
	write := func(conn uint32, isReply bool, line string) sched.Effect {
		return sched.Effect{Who: "a", Object: "b", Conn: conn, Label: 1, IsReply: isReply, Arrived: 1, Data: []byte(line + "\r\nHost: b\r\n\r\n")}
	}
	r := messagesOf([]sched.Effect{
		write(1, false, "GET / HTTP/1.1"), write(1, true, "HTTP/1.1 204 No Content"),
		write(2, false, "GET / HTTP/1.1"),
		write(3, false, "POST /never HTTP/1.1"),
	}, []job.Operation{{Call: 1}}, nil)
	var got []string
	for _, m := range r.Messages {
		got = append(got, m.Outcome())
	}
	if want := []string{"arrives", "arrives", "gets no reply", "arrives"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFullTraceIsNoted(t *testing.T) {
	if notes := messagesOf(make([]sched.Effect, sched.MaxEffects), nil, nil).Notes; len(notes) != 1 {
		t.Errorf("a full trace has the notes %q", notes)
	}
}
