package tap

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// play shows a tap one run. Each step is "CONNECTION|REQUEST|REPLY", where ID stands for the run's id and a number
// for as many bytes of TLS. It returns the index of the step that has sprung the trap, or -1.
func play(tap *Tap, trap *Trap, steps []string) (r *Recording, sprung int) {
	const id = "g0123456789a"
	encode := func(text string) []byte {
		if n, err := strconv.Atoi(text); err == nil {
			return append([]byte{23, 3, 3}, make([]byte, n-3)...)
		}
		return []byte(strings.ReplaceAll(text, "ID", id))
	}
	tap.Begin(id, trap)
	filters := make(map[string]fault.Filter)
	sprung = slices.IndexFunc(steps, func(step string) bool {
		parts := strings.Split(step, "|")
		if filters[parts[0]] == nil {
			filters[parts[0]] = tap.Open(fault.Target{From: 0, To: 1}, quiet{}, nil)
		}
		f := filters[parts[0]]
		return parts[1] != "" && !f(fault.Requests, encode(parts[1])) || parts[2] != "" && !f(fault.Replies, encode(parts[2]))
	})
	r = tap.End()
	r.Returned = time.Now()
	return r, sprung
}

// A quiet connection has no more bytes, and takes any.
type quiet struct{ fault.Conn }

func (quiet) Send(fault.Direction, []byte)                    {}
func (quiet) Remember(any) any                                { return nil }
func (quiet) ReadAhead(fault.Direction, time.Duration) []byte { return nil }

func apiAndDB(end int) fault.Node { return []fault.Node{{Group: "api"}, {Group: "db"}}[end] }

// scriptOf makes five recordings, of the variants in turn.
func scriptOf(variants ...string) (*Tap, *Script, error) {
	tap := NewTap(apiAndDB)
	play(tap, nil, strings.Split(variants[0], ", ")) // to warm up
	var recordings []*Recording
	for i := range 5 {
		r, _ := play(tap, nil, strings.Split(variants[i%len(variants)], ", "))
		recordings = append(recordings, r)
	}
	s, err := NewScript(recordings)
	return tap, s, err
}

func TestTurnsAreRecognized(t *testing.T) {
	const poll = "p|begin|ok, p|select jobs|none, p|commit|ok, "
	for _, test := range []struct {
		name     string
		recorded []string
		turn     int // among the exchanges of the first recording
		later    string
		want     int
	}{
		{"occurrence", []string{"a|incr ID|ok, a|incr ID|ok, a|incr ID|ok"}, 2, "a|incr ID|ok, a|incr ID|ok, a|incr ID|ok", 2},
		{"parallel", []string{"a|get ID|ok, b|set ID|ok", "b|set ID|ok, a|get ID|ok"}, 0, "b|set ID|ok, a|get ID|ok", 1},
		{"random words", []string{"a|set ID abc|ok", "a|set ID def|ok", "a|set ghi ID|ok"}, 0, "a|ping|ok, a|set ID xyz|ok", 1},
		{"another process", []string{"a|set lock ID owner_a|ok"}, 0, "a|set lock ID owner_b|ok", 0},
		{"commit beside a poller", []string{"a|insert ID|ok, a|commit|ok"}, 1, poll + "a|insert ID|ok, " + poll + "a|commit|ok", 7},
		{"poll with the job", []string{"a|pop|none, a|pop|ID", "a|pop|ID"}, 1, "a|pop|none, a|pop|none, a|pop|ID", 2},
		{"encrypted poll with the job", []string{"a|90|30, a|90|80", "a|90|81"}, 1, "a|90|30, a|90|30, a|90|79", 2},
		{"push", []string{"a||ID, a|ack ID|"}, 0, "b||ping, a||ID", 1},
		{"length drifts", []string{"a|33|40, a|120|40", "a|33|40, a|121|40"}, 1, "a|33|40, a|123|40", 1},
		{"pings of HTTP/2", []string{"a|140|52, a|39|90", "a|52|39, a|157|140"}, 0, "a|39|, a|52|39, a|141|140", 2},
		{"any length", []string{"a|100|40, a|700|40", "a|400|40, a|200|40"}, 1, "a|690|40, a|300|40", 1},
		{"large request", []string{"a|1200|, a|2400|30, a|100|30", "a|3600|30, a|100|30"}, 1, "a|1200|, a|100|30, a|100|30", 2},
		{"pipeline", []string{"a|" + resp("get", "a") + resp("del", "a") + "|:1\r\n:1\r\n"}, 1, "a|" + resp("get", "a") + "|:1\r\n, a|" + resp("del", "a") + "|:1\r\n", 1},
		{"another worker", []string{"a|" + resp("set", "a", "abc def") + "|:1\r\n", "b|" + resp("set", "a", "ghi") + "|:1\r\n"}, 0, "b|" + resp("set", "a", "jkl") + "|:1\r\n", 0},
		{"gone", []string{"a|set lock ID|ok, a|del lock ID|ok"}, 0, "a|del lock ID|ok", -1},
	} {
		t.Run(test.name, func(t *testing.T) {
			tap, s, err := scriptOf(test.recorded...)
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(s.Turns, func(t *Turn) bool { return t.Exchange == s.recordings[0].Exchanges[test.turn] })
			if i < 0 || !s.Turns[i].Regular {
				t.Fatalf("the exchange is turn %d, want a regular one", i)
			}
			steps := strings.Split(test.later, ", ")
			latest, _ := play(tap, nil, steps)
			if _, got := play(tap, tap.NewTrap(s.Select(s.Turns[i], LostReply, latest), LostReply), steps); got != test.want {
				t.Errorf("step %d is broken, want %d", got, test.want)
			}
			if key, ok := ParseKey(s.Key(s.Turns[i]).String()); !ok || s.Find(key)[0] != s.Turns[i] {
				t.Errorf("the key %v does not lead back to the turn", key)
			}
		})
	}
}

// Each path that some ids take is a turn, however similar they are.
func TestBranches(t *testing.T) {
	_, s, err := scriptOf("a|POST /stripe/ID HTTP/1.1\r\n\r\n|ok", "a|POST /paypal/ID HTTP/1.1\r\n\r\n|ok")
	if err != nil || len(s.Turns) != 2 || s.Turns[0].Regular || !s.Dials() {
		t.Errorf("got %+v, %v; want two irregular turns", s, err)
	}
}

func TestLimits(t *testing.T) {
	repeat := func(n int) string { return strings.Repeat("a|poll|ok, ", n) + "b|set ID|ok" }
	for want, variants := range map[string][]string{
		"<nil>":          {repeat(MaxExchanges - 1), repeat(MaxTurns)},
		"more than 200 ": {repeat(MaxTurns)},
		"more than 2000": {repeat(MaxExchanges)},
	} {
		if _, _, err := scriptOf(variants...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestPingsAreTurnsOnlyAlone(t *testing.T) {
	ping := "a|" + resp("ping") + "|+PONG\r\n"
	for steps, want := range map[string]string{ping: "ping", ping + ", a|" + resp("del", "a") + "|:1\r\n": "del a"} {
		if _, s, err := scriptOf(steps); err != nil || len(s.Turns) != 1 || s.Turns[0].Label() != want {
			t.Errorf("got %+v, %v; want only %q", s, err, want)
		}
	}
}

// A key of the release that split no protocol names a read: by the letters of its label, or else by its size.
func TestKeysOfReads(t *testing.T) {
	const commit = "\x07\x00\x00\x00\x03COMMIT"
	for request, command := range map[string]string{
		resp("multi") + resp("incr", "abc") + resp("exec"): "multiincrabcexec",
		"\x05\x00\x00\x00\x19\x01\x00\x00\x00" + commit:    "",
		commit: "COMMIT",
	} {
		_, s, err := scriptOf("a|" + request + "|")
		key := Key{Hash: crc32.ChecksumIEEE([]byte("db false false " + command + "\n")), Occurrence: 1}
		if err != nil || len(s.Find(key)) != 1 {
			t.Errorf("the key of %q finds no turn: %v", request, err)
		}
	}
}

func TestLimitsAreReported(t *testing.T) {
	set := func(i int) string { return fmt.Sprintf("*3\r\n$3\r\nSET\r\n$15\r\nID:%02d\r\n$1\r\n1\r\n", i) }
	for commands, want := range map[int]string{10: "", maxPipeline: "", maxPipeline + 2: "stands for the last 3 commands of a pipeline of over 32"} {
		var pipeline strings.Builder
		for i := range commands {
			pipeline.WriteString(set(i))
		}
		_, s, err := scriptOf("a|" + pipeline.String() + "|" + strings.Repeat("+OK\r\n", commands))
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Turns[len(s.Turns)-1].Limit(true); got != want || len(s.Turns) != min(commands, maxPipeline) {
			t.Errorf("%d commands: got %d turns and the limit %q, want %q", commands, len(s.Turns), got, want)
		}
	}
	for name, stride := range map[string]int{"a poll": 0, "a loop over items": 1} {
		var steps []string
		for i := range 6 {
			steps = append(steps, "a|"+set(i*stride)+"|+OK\r\n")
		}
		_, s, err := scriptOf(strings.Join(steps, ", "), strings.Join(steps[:5], ", "))
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Beyond != nil; got != (stride > 0) {
			t.Errorf("%s of varying length is reported as cut short: %v", name, got)
		}
	}
}

func TestALoginMayVanish(t *testing.T) {
	const (
		login = "a|\x00\x00\x00\x11\x00\x03\x00\x00user\x00me\x00\x00|Z\x00\x00\x00\x05I"
		query = "a|Q\x00\x00\x00\x0aBEGIN\x00|Z\x00\x00\x00\x05T"
	)
	tap, script, err := scriptOf(login + ", " + query)
	if err != nil || len(script.Turns) != 2 {
		t.Fatalf("got %v, %v; want a script of two turns", script, err)
	}
	idle, _ := play(tap, nil, nil)
	for i, want := range []bool{false, true} {
		turn := script.Turns[i]
		if got := script.Vanished(turn, LostReply, []*Recording{idle, idle}, false); got != want {
			t.Errorf("%s has vanished: %v, want %v", turn.Label(), got, want)
		}
	}
}
