package protocol

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol/h2"
	"github.com/distkit/dist/internal/protocol/mongo"
)

// examples/stacks tests the parsers, and their refusals, with real clients and servers.

// A conversation has requests and replies in turn. want is the result of summarize.
type conversation struct {
	name   string
	bursts []string
	want   string
}

func be(size, n int) string            { return string(binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:]) }
func pg(kind byte, body string) string { return string(pgEncode(kind, body)) }

func my(number byte, body string) string { return string(myEncode(number, body)) }

func resp(args ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(args))
	for _, arg := range args {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
	}
	return text
}

func h2Frame(kind, flags byte, stream uint32, body string) string {
	return string(h2.Frame{Kind: kind, Flags: flags, Stream: stream, Body: []byte(body)}.Encode())
}

func amq(kind int, body string) string {
	return be(1, kind) + be(2, 1) + be(4, len(body)) + body + "\xce"
}

func kaf(key, id int, body string) string {
	return be(4, 13+len(body)) + be(2, key) + be(2, 9) + be(4, id) + "\x00\x03kgo" + body
}

func conversations(big string) []conversation {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	headers := func(stream uint32, path, contentType string) string {
		block.Reset()
		for f := range slices.Chunk([]string{":method", "POST", ":scheme", "http", ":path", path, "content-type", contentType}, 2) {
			encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
		}
		return h2Frame(h2.Headers, h2.EndHeaders, stream, block.String())
	}
	command := func(name string, value any) string {
		return string(mongo.Message(0, mongo.Document{{Name: name, Value: value}, {Name: "pad", Value: big[:9]}}))
	}
	confirm := func(verb, channel string) string { return ">3" + resp(verb, channel)[2:] + ":1\r\n" }
	const ok, grpc = "HTTP/1.1 200 OK\r\n\r\n", "application/grpc"
	ping, sync, ready := h2Frame(6, 0, 0, "12345678"), pg('S', ""), pg('Z', "I")
	copyIn := pg('P', "\x00COPY a\x00") + pg('B', "\x00\x00") + pg('E', "") + sync
	content := amq(amqpContent, be(4, 60<<16)+be(8, 2*len(big))+be(2, 0)) + amq(amqpBody, big) + amq(amqpBody, big)
	return []conversation{
		{"HTTP/1", []string{
			"GET /a HTTP/1.1\r\n\r\n", ok + "body",
			fmt.Sprintf("PUT /b HTTP/1.1\r\nExpect: 100-continue\r\ncontent-length: %d\r\n\r\n", len(big)), "HTTP/1.1 100 Continue\r\n\r\n", big, ok,
			"POST / HTTP/1.1\r\nX-Amz-Target: AmazonSQS.SendMessage\r\nTransfer-Encoding: chunked\r\n\r\n13\r\nGET /c HTTP/1.1\r\n\r\n\r\n0\r\n\r\n", ok,
		}, "GET /a 23/4 refusable, PUT /b 19/0 refusable, POST / SendMessage 19/0 refusable"},
		{"HTTP/2", []string{
			h2.Preface, "",
			headers(1, "/kv.KV/Put", grpc) + headers(3, "/kv.KV/Put", grpc) + h2Frame(h2.Data, 0, 1, "\x00a") + ping + h2Frame(h2.Data, h2.EndStream, 3, "\x00b") + h2Frame(h2.Data, h2.EndStream, 1, big),
			h2Frame(h2.Data, h2.EndStream, 3, "three") + ping + h2Frame(h2.Data, h2.EndStream, 1, "1"),
			headers(5, "/plain", "text/plain") + h2Frame(h2.Data, h2.EndStream, 5, big), h2Frame(h2.Headers, h2.EndHeaders|h2.EndStream, 5, "\x88"),
		}, "/kv.KV/Put 10/10 refusable, /kv.KV/Put 14/14 refusable, POST /plain 10/0 refusable"},
		{"HTTP/2 with an extension", []string{
			h2.Preface, h2Frame(0xf0, 0, 0, "x"),
			h2Frame(0xf0, 0, 0, "x") + h2Frame(h2.Headers, h2.EndHeaders|h2.EndStream, 1, string(headerBlock(":method", "GET", ":path", "/a"))),
			h2Frame(0xf0, h2.EndStream, 1, "x") + h2Frame(h2.Data, h2.EndStream, 1, "1"),
		}, "GET /a 10/10 refusable"},
		{"HTTP/2 without its beginning", []string{
			headers(7, "/kv.KV/Put", grpc), "", h2Frame(h2.Data, h2.EndStream, 7, "\x00a") + headers(9, "/new", "text/html"), h2Frame(h2.Data, h2.EndStream, 7, "7"),
		}, "10/10, POST /new 0/0 refusable"},
		{"PostgreSQL", []string{
			"\x00\x00\x00\x08\x04\xd2\x16\x2f", "N", "\x00\x00\x00\x10\x00\x03\x00\x00user\x00a\x00\x00", pg('R', ""), pg('p', "swordfish"), ready,
			pg('P', "s\x00SELECT a FROM b\x00") + sync + pg('Q', "-- ping\x00") + pg('B', "\x00s\x00") + pg('E', "") + sync, ready + ready + pg('D', "row") + ready,
			pg('B', "\x00s\x00"+big) + pg('E', "") + sync + pg('Q', "commit\x00") + pg('X', ""), ready + pg('A', "1234jobs\x00") + ready,
		}, "ask for encryption 1/0, log in 5/0, authenticate 6/0, prepare SELECT a FROM b 6/0, 6/0 ping, SELECT a FROM b 14/8 refusable, " +
			"SELECT a FROM b 6/0 refusable, commit 6/0 refusable, notification on jobs 14/0"},
		{"PostgreSQL's COPY fails", []string{
			pg('Q', "begin\x00"), ready, pg('Q', "COPY a\x00") + pg('d', big), pg('E', "") + ready, pg('c', "") + pg('Q', "rollback\x00"), ready,
		}, "begin 6/0, COPY a 11/0, rollback 6/0"},
		{"PostgreSQL's COPY by the extended protocol", []string{
			copyIn, pg('G', ""), pg('d', big) + sync + pg('c', "") + sync + pg('Q', "begin\x00"), pg('C', "COPY 1\x00") + ready + ready,
			copyIn, pg('G', "") + pg('E', ""), pg('d', "row") + sync, ready, pg('Q', "rollback\x00"), ready,
		}, "COPY a 5/0, end of COPY 18/0 refusable, begin 6/0, COPY a 16/0, rollback 6/0"},
		{"MySQL", []string{
			my(0, "\x16SELECT a FROM b"), my(1, "\x00\x07\x00\x00\x00"), my(0, "\x0e"), my(1, "\x00\x00\x00"),
			my(0, "\x17\x07\x00\x00\x00"+big), my(1, "\x01") + my(2, "column") + my(3, "row") + my(4, "\xfe\x00\x00\x02\x00"),
			my(0, "\x19\x07\x00\x00\x00") + my(0, "\x03COMMIT"), my(1, "\x00\x00\x00"),
		}, "prepare SELECT a FROM b 9/0, ping 7/0 ping, SELECT a FROM b 31/7 refusable, COMMIT 7/0"},
		{"MySQL with 300 columns", []string{
			my(0, "\x03SELECT 1"), my(1, "\xfc\x2c\x01") + strings.Repeat(my(2, "column"), 300) + my(3, "row") + my(4, "\xfe\x00\x00\x02\x00"),
			my(0, "\x03SELECT 2"), my(1, "\xfc\x2c\x01\x00") + my(2, "row") + my(3, "\xfe\x00\x00\x02\x00"),
		}, "SELECT 1 3023/7, SELECT 2 24/7"},
		{"Redis", []string{
			resp("PING"), "+PONG\r\n",
			resp("set", "a", big, "NX") + resp("multi") + resp("incr", "b") + resp("exec") + resp("keys", "c"), "$-1\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n" + resp("c", "d"),
			resp("subscribe", "e"), ":1\r\n" + resp("message", "e", "f"),
		}, "PING 7/0 ping, set a 5/0 refusable, multi incr b exec 8/0 refusable, keys c 18/18 refusable, subscribe e 4/0, message on e 31/0"},
		{"Redis with pushes", []string{
			resp("subscribe", "a", "b") + resp("subscribe", "c") + resp("get", "d") + resp("unsubscribe") + resp("ping"),
			confirm("subscribe", "a") + confirm("subscribe", "b") + confirm("subscribe", "c") + ">2\r\n+MOVING\r\n:1\r\n$-1\r\n" +
				confirm("unsubscribe", "c") + confirm("unsubscribe", "b") + confirm("unsubscribe", "a") + "+PONG\r\n",
		}, "subscribe a 60/60, subscribe c 30/30, get d 5/0 refusable, unsubscribe 99/99, ping 7/0 ping"},
		{"MongoDB", []string{command("hello", 1), "ok", command("insert", "orders"), "done", command("commitTransaction", 1), "ok"},
			"hello 2/0 ping, insert orders 4/0 refusable, commitTransaction 2/0"},
		{"Kafka", []string{kaf(12, 1, ""), "", kaf(0, 2, big) + kaf(8, 3, ""), be(4, 4) + be(4, 1) + be(4, 5) + be(4, 3) + "x"},
			"Heartbeat 8/0 ping, Produce 0/0, OffsetCommit 9/0"},
		{"AMQP", []string{
			amq(amqpMethod, be(2, 60)+be(2, 80)), amq(amqpMethod, be(2, 60)+be(2, 60)+"\x01t123456780\x00\x04jobs") + amq(amqpBody, "job"),
			amq(amqpHeartbeat, "") + amq(amqpMethod, be(2, 60)+be(2, 40)+"\x00\x00\x04shop\x04paid") + content, amq(amqpMethod, be(2, 60)+be(2, 80)),
		}, "basic.ack 0/0, basic.deliver jobs 40/0, basic.publish shop paid 12/0"},
		{"NATS", []string{
			"PUB a 4\r\nPING\r\n", "", fmt.Sprintf("PING\r\nPING\r\nPUB b _INBOX.x.1 %d\r\n%s\r\n", len(big), big), "PONG\r\nPONG\r\nMSG c 1 0\r\n\r\nMSG _INBOX.x.1 2 0\r\n\r\n",
		}, "PUB a 6/0, PUB b 22/0, MSG c 13/0"},
	}
}

// summarize lists each request with the sizes of its reply and of that reply's payload. size gives the length of each read
// after the first. The pieces have to add up to the bytes that were read.
func summarize(t *testing.T, bursts []string, size func() int, flush bool) string {
	var s Splitter
	var requests []*Request
	replies, payloads := make(map[*Request]int), make(map[*Request]int)
	for i, burst := range bursts {
		d := fault.Direction(i % 2)
		var passed, rest []byte
		for left := []byte(burst); len(left) > 0; {
			n := len(left)
			if i > 0 || !flush {
				n = min(n, size())
			}
			var pieces []Piece
			pieces, rest = s.Split(d, slices.Concat(rest, left[:n]), flush || n == len(left))
			left = left[n:]
			for _, p := range pieces {
				if passed = append(passed, p.Bytes...); p.Opens {
					requests = append(requests, p.Of)
				}
				if p.Opens && p.Of.Refuse != nil {
					p.Of.Refuse(p.Bytes) // which must not change them
				}
				if d == fault.Replies {
					replies[p.Of] += len(p.Bytes)
				}
				if p.Payload && d == fault.Replies {
					payloads[p.Of] += len(p.Bytes)
				}
			}
		}
		if string(passed) != burst {
			t.Fatalf("%q has become %q", burst, passed)
		}
	}
	var lines []string
	for _, r := range requests {
		var line string
		for _, c := range r.Commands {
			line += c.Verb + " " + c.Object + " "
		}
		line += fmt.Sprintf("%d/%d", replies[r], payloads[r])
		if r.Ping {
			line += " ping"
		}
		if r.Refuse != nil {
			line += " refusable"
		}
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines, ", ")
}

func TestMessagesDoNotDependOnPackets(t *testing.T) {
	names := func(summary string) string {
		return regexp.MustCompile(`\d+/\d+| refusable`).ReplaceAllString(summary, "")
	}
	for _, c := range conversations(strings.Repeat("x", window+100)) {
		t.Run(c.name, func(t *testing.T) {
			for _, most := range []int{1 << 30, 5000, 100, 7} {
				r := rand.New(rand.NewPCG(1, uint64(most)))
				size := func() int { return 1 + r.IntN(most) }
				if got := summarize(t, c.bursts, size, false); got != c.want {
					t.Fatalf("reads of up to %d bytes:\ngot  %s\nwant %s", most, got, c.want)
				}
				if got := summarize(t, c.bursts, size, true); names(got) != names(c.want) {
					t.Fatalf("reads of up to %d bytes, with long pauses:\ngot  %s\nwant %s", most, got, c.want)
				}
			}
		})
	}
}

func TestPayloadOfRequests(t *testing.T) {
	const put = "PUT /a HTTP/1.1\r\n"
	headers := func(contentType string) string {
		block := headerBlock(":method", "POST", ":scheme", "http", ":path", "/a", "content-type", contentType)
		return h2.Preface + h2Frame(h2.Headers, h2.EndHeaders, 1, string(block))
	}
	data := h2Frame(h2.Data, 0, 1, "\x00a")
	end := h2Frame(h2.Data, h2.EndStream, 1, "")
	for _, c := range []conversation{
		{"no body", []string{put + "\r\n"}, ""},
		{"length", []string{put + "Content-Length: 4\r\n\r\nbody"}, "body"},
		{"100-continue", []string{put + "Expect: 100-continue\r\nContent-Length: 4\r\n\r\n", "HTTP/1.1 100 Continue\r\n\r\n", "body"}, "body"},
		{"chunks", []string{put + "Transfer-Encoding: chunked\r\n\r\n2\r\nbo\r\n2\r\ndy\r\n0\r\n\r\n"}, "bo\r\ndy\r\n"},
		{"HTTP/2", []string{headers("text/plain") + data + data + end}, data + data},
		{"gRPC", []string{headers("application/grpc") + data + data + end}, data + data},
		{"COPY", []string{pg('Q', "begin\x00"), pg('Z', "T"), pg('Q', "COPY a\x00") + pg('d', "row") + pg('c', "")}, pg('d', "row")},
	} {
		var f Follower
		var got []byte
		for i, burst := range c.bursts {
			for _, p := range f.Follow(fault.Direction(i%2), []byte(burst)) {
				if p.Payload {
					got = append(got, p.Bytes...)
				}
			}
		}
		if string(got) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestFallback(t *testing.T) {
	const tls = "\x17\x03\x03\x00\x01x"
	for _, c := range []conversation{
		{"unknown", []string{"hello", "world", "again", "ok"}, "5/5, 2/2"},
		{"ZooKeeper", []string{be(4, 14) + be(4, 5) + be(4, 4) + be(4, 2) + "/a", "ok"}, "2/2"},
		{"WebSocket", []string{"GET /ws HTTP/1.1\r\n\r\n", "HTTP/1.1 101 OK\r\n\r\n", "\x81\x01a", "ok"}, "GET /ws 19/19 refusable, 2/2"},
		{"TLS", []string{"\x00\x00\x00\x08\x04\xd2\x16\x2f", "S", tls, tls, resp("get", "a"), tls}, "ask for encryption 1/0, 6/6, 6/6"},
		{"a reply to half a request", []string{"*2\r\n$1\r\na", "ok", "*2\r\n$1\r\na", "ok"}, "2/2"},
	} {
		if got := summarize(t, c.bursts, func() int { return 1 << 30 }, false); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// FuzzParsers takes each parser to some state, and then gives it any bytes.
func FuzzParsers(f *testing.F) {
	all := conversations("some value")
	for i, c := range all {
		for j := 0; j < len(c.bursts); j += 2 {
			f.Add(uint8(i), uint8(j/2), c.bursts[j], c.bursts[j+1], uint8(j*40), j%4 == 0)
		}
	}
	f.Fuzz(func(t *testing.T, protocol, exchanges uint8, request, reply string, size uint8, flush bool) {
		bursts := all[int(protocol)%len(all)].bursts
		at := min(2*int(exchanges), len(bursts))
		summarize(t, slices.Concat(bursts[:at], []string{request, reply}, bursts[at:]), func() int { return 1 + int(size) }, flush)
	})
}

// A frame of the past may have been read in two parts, with a reply in between.
func TestCatchUp(t *testing.T) {
	parse, ready := pg('P', "s\x00SELECT a FROM b\x00")+pg('S', ""), pg('Z', "I")
	var past []fault.Burst
	for i, text := range []string{pg('Q', "begin\x00") + parse[:9], ready, parse[9:], ready} {
		past = append(past, fault.Burst{Direction: fault.Direction(i % 2), Bytes: []byte(text)})
	}
	var s Splitter
	s.CatchUp(past)
	pieces, _ := s.Split(fault.Requests, []byte(pg('B', "\x00s\x00")+pg('S', "")), false)
	if len(pieces) != 1 || pieces[0].Of.Commands[0].Object != "SELECT a FROM b" {
		t.Errorf("got %+v, want the prepared statement", pieces)
	}
}

func TestTopics(t *testing.T) {
	const id = "0123456789abcdef"
	zeros := func(n int) string { return strings.Repeat("\x00", n) }
	request := func(key, version int, body string) string {
		return be(4, 13+len(body)) + be(2, key) + be(2, version) + be(4, 1) + "\x00\x03kgo" + body
	}
	metadata := be(4, 1) + zeros(5) + "\x01\x00" + zeros(4) + "\x02" + zeros(2) + "\x05jobs" + id
	converse(request(3, 12, ""), be(4, len(metadata))+metadata)

	records := be(4, 1) + zeros(4) + be(4, 3) + "abc"
	fetch := func(epoch int, topics string) string { return request(1, 16, zeros(18)+be(4, epoch)+topics) }
	delivery := amq(amqpMethod, be(2, 60)+be(2, 60)+"\x01t123456780\x04shop\x04paid")
	for _, c := range []conversation{
		{"names", []string{request(0, 7, "\xff\xff"+zeros(6)+be(4, 2)+"\x00\x01b"+records+"\x00\x01a"+records)}, "a, b"},
		{"an ID from another connection", []string{request(0, 13, zeros(8)+"\x02"+id)}, "jobs"},
		{"a fetch session", []string{fetch(0, "\x02"+id), "", fetch(1, "\x01")}, "jobs"},
		{"an acknowledgment", []string{amqpGreeting, delivery, amq(amqpMethod, be(2, 60)+be(2, 80)+"12345678")}, "shop paid"},
	} {
		if got := converse(c.bursts...).Of.Commands[0].Topic; got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
