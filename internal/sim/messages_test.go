package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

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
	})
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
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
	if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "labels are cut off") {
		t.Errorf("notes: %q", r.Notes)
	}
}

func TestFullTraceIsNoted(t *testing.T) {
	if notes := messagesOf(make([]sched.Effect, sched.MaxEffects)).Notes; len(notes) != 1 {
		t.Errorf("a full trace has the notes %q", notes)
	}
}
