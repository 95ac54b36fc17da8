package message

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2/hpack"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol/h2"
)

// nameSentence knows the texts that end with a period.
func nameSentence(data []byte) string {
	name, isWhole := strings.CutSuffix(string(data), ".")
	if !isWhole {
		return ""
	}
	return strings.TrimRight(name, "x")
}

func headersFrame(flags byte, fields ...string) string {
	var block strings.Builder
	encoder := hpack.NewEncoder(&block)
	for pair := range slices.Chunk(fields, 2) {
		encoder.WriteField(hpack.HeaderField{Name: pair[0], Value: pair[1], Sensitive: true})
	}
	return string(h2.Frame{Kind: h2.Headers, Flags: h2.EndHeaders | flags, Stream: 1, Body: []byte(block.String())}.Encode())
}

func dataFrame(flags byte, data string) string {
	return string(h2.Frame{Kind: h2.Data, Flags: flags, Stream: 1, Body: []byte(data)}.Encode())
}

func prefixed(message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))) + message
}

func TestNamesOfMessages(t *testing.T) {
	post := func(body string) string {
		return fmt.Sprintf("POST /raft HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}
	large := post("Snap index=9" + strings.Repeat("x", 50_000) + ".")
	grpc := h2.Preface + headersFrame(0, ":method", "POST", ":path", "/Raft/Step", "content-type", "application/grpc")
	for name, c := range map[string]struct {
		writes []string // ">" begins those of the dialer
		want   []string
	}{
		"HTTP/1": {
			[]string{">" + post("Vote term=2."), "<HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\n", "<Granted."},
			[]string{"Vote: Vote term=2", "Granted: Granted"},
		},
		"an empty reply": {
			[]string{">" + post("Vote term=2."), "<HTTP/1.1 204 No Content\r\n\r\n"},
			[]string{"Vote: Vote term=2", "reply to Vote: "},
		},
		"an unknown body": {[]string{">" + post("?")}, []string{"POST /raft: "}},
		"a large body":    {[]string{">" + large[:20_000], ">" + large[20_000:]}, []string{"Snap: Snap index=9"}},
		"a stream of chunks": {
			[]string{">GET /watch HTTP/1.1\r\n\r\n", "<HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "<6\r\nPut a.\r\n", "<3\r\nPut\r\n3\r", "<\n b.\r\n0\r\n\r\n"},
			[]string{"GET /watch: ", "Put: Put a", "Put: Put b"},
		},
		"HTTP/2": {
			[]string{">" + h2.Preface + headersFrame(0, ":method", "POST", ":path", "/raft"), ">" + dataFrame(h2.EndStream, "Beat."), "<" + headersFrame(h2.EndStream, ":status", "204")},
			[]string{"Beat: Beat", "reply to Beat: "},
		},
		"gRPC": {
			[]string{">" + grpc, ">" + dataFrame(0, prefixed("App 1.")+prefixed("App 2.")[:7]), ">" + dataFrame(0, prefixed("App 2.")[7:]),
				"<" + headersFrame(0, ":status", "200"), "<" + dataFrame(0, prefixed("Ack 2.")), "<" + headersFrame(h2.EndStream, "grpc-status", "0")},
			[]string{"App: App 1", "App: App 2", "Ack: Ack 2"},
		},
		"another protocol":      {[]string{">\x01?", "<Ack  *|\n2."}, []string{"a write: ", "Ack: Ack *| 2"}},
		"the marks of patterns": {[]string{">\x01a|b*c."}, []string{"\x01a: \x01a|b*c"}},
	} {
		r := Reader{Name: nameSentence}
		var got []string
		for _, w := range c.writes {
			d := fault.Direction(strings.IndexByte("><", w[0]))
			for _, m := range r.Read(d, []byte(w[1:]), time.Time{}) {
				got = append(got, m.Label+": "+m.Name)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPlanFromBeforeTheNamesStillCatches(t *testing.T) {
	w := NewWatcher(make([]fault.Node, 2), false)
	w.Name = nameSentence
	trap := w.Set(t.Context(), Rule{Args: fault.Args{Message: "POST /raft from node to node"}, Nodes: []int{0}, Random: rand.New(rand.NewPCG(1, 1))})
	hold := w.Open(fault.Target{From: 0, To: 1}, nil)(fault.Requests, []byte("POST /raft HTTP/1.1\r\nContent-Length: 7\r\n\r\nVote 2."))
	if points := w.Points(); hold == nil || trap.Caught() == nil || !slices.Equal(points, []string{"Vote from node to node"}) {
		t.Errorf("the points are %q, and the catch is %v", points, trap.Caught())
	}
}
