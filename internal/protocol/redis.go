package protocol

import (
	"slices"
	"strconv"
	"strings"
)

// redis parses RESP 2 and 3. A transaction is one request, which opens with its EXEC: nothing happens before that.
// See https://redis.io/docs/latest/develop/reference/protocol-spec/.
type redis struct {
	requests, replies respReader
	waiting           []*Request // for a reply, in order; nil for a part of a transaction
	last              *Request
	transaction       *Request // since MULTI; nil outside of one
	subscribed        bool
	confirmed         *Request // the last change of subscriptions that the server has begun to confirm
}

// A respReader reads the values of one direction.
type respReader struct {
	left int      // elements that the current value still lacks
	of   *Request // that it belongs to
}

// maxTexts is enough strings to reach the stream of an XREADGROUP with all options.
const maxTexts = 16

// read measures a value, or as much of it as begins in the window, and returns its first strings.
func (r *respReader) read(b []byte) (_ frame, texts []string) {
	size, left := 0, max(r.left, 1)
	for ; left > 0 && size < window; left-- {
		rest := b[size:]
		if len(rest) > 0 && strings.IndexByte("+-:_,#($!=*~>%|", rest[0]) < 0 {
			return confused, nil
		}
		line, problem := through(rest, "\r\n")
		if line == nil {
			return problem, nil
		}
		size += len(line)
		n, err := strconv.ParseInt(string(line[1:len(line)-2]), 10, 31)
		switch kind := line[0]; {
		case strings.IndexByte("+-:_,#(", kind) >= 0, n < 0:
		case err != nil:
			return confused, nil
		case kind == '*', kind == '~', kind == '>':
			left += int(n)
		case kind == '%':
			left += 2 * int(n)
		case kind == '|': // attributes precede the value
			left += 2*int(n) + 1
		case len(b) < min(size+int(n)+2, window):
			return short, nil
		default:
			if end := size + int(n); end <= window && len(texts) < maxTexts {
				texts = append(texts, string(b[size:end]))
			}
			size += int(n) + 2
		}
	}
	r.left = left
	return frame{size: size, of: r.of}, texts
}

func beginsRedis(b []byte) bool {
	line, _ := through(b, "\r\n")
	if line == nil || line[0] != '*' || len(b) == len(line) {
		return false
	}
	_, err := strconv.ParseUint(string(line[1:len(line)-2]), 10, 31)
	return err == nil && b[len(line)] == '$'
}

// redisSession has the commands that concern the connection. A busy server does not refuse all of them, and some have secrets.
var redisSession = []string{
	"auth", "hello", "client", "select", "quit", "reset", "ping", "echo", "multi", "discard", "watch", "unwatch",
	"subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe",
}

// redisReads has the usual commands that change no data.
var redisReads = []string{
	"exists", "type", "ttl", "pttl", "keys", "scan", "get", "mget", "getrange", "getbit", "strlen", "bitcount",
	"hget", "hmget", "hgetall", "hexists", "hkeys", "hvals", "hlen", "hscan", "lindex", "llen", "lrange", "lpos",
	"sismember", "smismember", "smembers", "scard", "srandmember", "sscan", "xlen", "xrange", "xrevrange", "xread", "xpending",
	"zscore", "zmscore", "zcard", "zcount", "zrank", "zrevrank", "zrange", "zrangebyscore", "zrevrange", "zrevrangebyscore", "zscan",
}

func (p *redis) request(b []byte) frame {
	continues := p.requests.left > 0
	f, args := p.requests.read(b)
	switch {
	case f.size <= 0, continues:
		return f
	case b[0] != '*' || args == nil:
		return confused
	}
	name := strings.ToLower(args[0])
	r := named(args[0], redisKey(name, args), b[:min(f.size, window)])
	r.Ping, p.subscribed = name == "ping", p.subscribed || strings.HasSuffix(name, "subscribe")
	r.Commands[0].Topic = redisStream(name, args)
	r.Settles = strings.HasPrefix(name, "xack")
	r.Access.ReadOnly = slices.Contains(redisSession, name) || slices.Contains(redisReads, name)
	if !slices.Contains(redisSession, name) {
		r.Refuse = refuseRedis("PING", "")
	}
	if name == "multi" || p.transaction != nil {
		r = p.enqueue(name, r)
	}
	if p.requests.of, p.waiting = r, append(p.waiting, r); r == nil {
		return frame{size: f.size}
	}
	p.last = r
	return opening(f.size, r)
}

// enqueue adds a command to the transaction. It returns the transaction if that is complete, and otherwise nil.
func (p *redis) enqueue(name string, r *Request) *Request {
	if p.transaction == nil {
		p.transaction = new(Request)
	}
	t := p.transaction
	if len(t.Text) < window {
		t.Commands, t.Text = append(t.Commands, r.Commands...), t.Text+r.Text
	}
	switch name {
	case "exec":
		t.Refuse = refuseRedis("DISCARD", "EXECABORT Transaction discarded because of: ")
	case "discard", "reset":
	default:
		return nil
	}
	p.transaction = nil
	return t
}

// redisKey returns the first key of a command, or its subcommand.
func redisKey(name string, args []string) string {
	switch {
	case strings.HasPrefix(name, "eval"), strings.HasPrefix(name, "fcall"): // a script, the number of keys, and the keys
		if len(args) > 3 && args[2] != "0" {
			return args[3]
		}
	case len(args) > 1 && name != "auth" && name != "ping" && name != "echo":
		return args[1]
	}
	return ""
}

// redisStream returns the first stream of a command, after its subcommand if it has one; "" if it is not about streams.
func redisStream(name string, args []string) string {
	switch {
	case !strings.HasPrefix(name, "x") || len(args) < 2:
		return ""
	case name == "xgroup", name == "xinfo":
		return strings.Join(args[1:min(len(args), 3)], " ")
	case name == "xreadgroup": // the group and the consumer may have any name
		args = args[min(len(args), 4):]
	case name != "xread":
		return args[1]
	}
	for i := 1; i < len(args); i++ {
		if strings.EqualFold(args[i-1], "streams") {
			return args[i]
		}
	}
	return ""
}

// refuseRedis answers as a server does while a slow script runs. The server gets another command, whose reply is one line.
func refuseRedis(instead, prefix string) func([]byte) Refusal {
	return func([]byte) Refusal {
		return Refusal{
			Forward: []byte("*1\r\n$" + strconv.Itoa(len(instead)) + "\r\n" + instead + "\r\n"),
			Rewrite: func([]byte) []byte {
				return []byte("-" + prefix + "BUSY Redis is busy running a script (" + refusedBy + ")\r\n")
			},
		}
	}
}

func (p *redis) reply(b []byte) frame {
	continues := p.replies.left > 0
	f, texts := p.replies.read(b)
	if f.size <= 0 {
		return f
	}
	switch pushes := b[0] == '>' || b[0] == '*' && p.subscribed; {
	case continues:
	case pushes && len(texts) > 1 && strings.HasSuffix(texts[0], "message"):
		f = opening(f.size, named("message on", texts[1], nil))
	case pushes && texts != nil && texts[0] == "invalidate":
		f = opening(f.size, named("invalidate", "", nil))
	case pushes && isConfirmation(b, texts):
		if len(p.waiting) > 0 && confirmsFirst(texts, p.waiting[0]) {
			p.confirmed, p.waiting = p.waiting[0], p.waiting[1:]
		}
		f.of = p.confirmed
	case b[0] == '>': // any other push answers no command
		f.of = nil
	case len(p.waiting) > 0:
		f.of, p.waiting = p.waiting[0], p.waiting[1:]
	default:
		f.of = p.last
	}
	p.replies.of, f.payload = f.of, f.of != nil && !f.opens && (continues || len(texts) > 1)
	return f
}

// isConfirmation reports whether a value, which has the strings texts, confirms a change of subscriptions. That has the command's
// name, one channel and a count. A command gets one for each of its channels, and no other reply.
func isConfirmation(b []byte, texts []string) bool {
	return string(b[1:3]) == "3\r" && 0 < len(texts) && len(texts) < 3 && strings.HasSuffix(texts[0], "subscribe")
}

// confirmsFirst reports whether a confirmation is the first of a request, which may be nil. Counting them would not do, because an
// UNSUBSCRIBE without channels does not say how many it gets.
func confirmsFirst(texts []string, r *Request) bool {
	if r == nil || !strings.EqualFold(r.Commands[0].Verb, texts[0]) {
		return false
	}
	channel := r.Commands[0].Object
	return channel == "" || len(texts) < 2 || channel == texts[1]
}
