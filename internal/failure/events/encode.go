package events

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A line is the JSON of one event, as package json writes it. Each call of a test is an event, and by
// reflection its line costs as much as to write it to the file. So only what is rare is left to
// package json.
type line struct {
	bytes.Buffer
	rare *json.Encoder // into the Buffer
	s    string        // what it is to encode, which needs a place that lasts
}

func newLine() *line {
	l := new(line)
	l.rare = json.NewEncoder(&l.Buffer)
	l.rare.SetEscapeHTML(false) // people search in the file
	return l
}

func (l *line) event(e *Event) []byte {
	l.Reset()
	l.WriteByte('{')
	number(l, `"t":`, e.At)
	l.text(`,"kind":`, string(e.Kind))
	optional(l, `,"dur":`, e.Dur)
	l.optional(`,"test":`, e.Test)
	l.optional(`,"cluster":`, e.Cluster)
	l.optional(`,"node":`, e.Node)
	l.optional(`,"peer":`, e.Peer)
	optional(l, `,"id":`, e.ID)
	l.optional(`,"what":`, e.What)
	l.optional(`,"text":`, e.Text)
	l.optional(`,"outcome":`, e.Outcome)
	l.optional(`,"error":`, e.Error)
	l.optional(`,"reason":`, e.Reason)
	optional(l, `,"pid":`, e.PID)
	optional(l, `,"size":`, e.Size)
	optional(l, `,"seed":`, e.Seed)
	optional(l, `,"bytes":`, e.Bytes)
	l.optional(`,"code":`, e.Code)
	l.optional(`,"file":`, e.File)
	if e.Reused {
		l.WriteString(`,"reused":true`)
	}
	if len(e.Nodes) > 0 {
		l.any(`,"nodes":`, &e.Nodes)
	}
	if len(e.Addrs) > 0 {
		l.any(`,"addrs":`, &e.Addrs)
	}
	if e.Pairs != nil {
		l.any(`,"pairs":`, &e.Pairs)
	}
	if e.Cuts != nil {
		l.any(`,"cuts":`, &e.Cuts)
	}
	l.optional(`,"in":`, e.In)
	l.optional(`,"out":`, e.Out)
	if len(e.Op) > 0 {
		l.any(`,"op":`, &e.Op)
	}
	if e.Hits != nil {
		number(l, `,"hits":`, *e.Hits)
	}
	if e.Decisive {
		l.WriteString(`,"decisive":true`)
	}
	l.WriteString("}\n")
	return l.Bytes()
}

func (l *line) optional(key, s string) {
	if s != "" {
		l.text(key, s)
	}
}

func (l *line) text(key, s string) {
	if !isPlain(s) {
		l.s = s
		l.any(key, &l.s)
		return
	}
	l.WriteString(key)
	l.WriteByte('"')
	l.WriteString(s)
	l.WriteByte('"')
}

// isPlain reports whether a string is in JSON as it is.
func isPlain(s string) bool {
	var all uint8
	for i := range len(s) {
		c := s[i]
		if c < ' ' || c == '"' || c == '\\' {
			return false
		}
		all |= c
	}
	return all < utf8.RuneSelf || utf8.ValidString(s) && !strings.Contains(s, "\u2028") && !strings.Contains(s, "\u2029")
}

func (l *line) any(key string, v any) {
	l.WriteString(key)
	l.rare.Encode(v)        // strings: cannot fail
	l.Truncate(l.Len() - 1) // a newline
}

func optional[N ~int | ~int64 | ~uint64](l *line, key string, n N) {
	if n != 0 {
		number(l, key, n)
	}
}

func number[N ~int | ~int64 | ~uint64](l *line, key string, n N) {
	l.WriteString(key)
	if n < 0 {
		l.Write(strconv.AppendInt(l.AvailableBuffer(), int64(n), 10))
		return
	}
	l.Write(strconv.AppendUint(l.AvailableBuffer(), uint64(n), 10))
}
