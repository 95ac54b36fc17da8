package protocol

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol/h2"
)

// This file takes the bodies of HTTP and gRPC out of their frames.

// Bodies collects those of one connection. The zero Bodies is ready for use.
type Bodies struct{ open map[bodyKey]*Body }

type bodyKey struct {
	direction fault.Direction
	stream    uint32 // 0 in HTTP/1
}

// A Body is what has arrived of the body of a request or a reply, and has not been taken.
type Body struct {
	HasEnded bool

	data      []byte
	framing   framing
	remaining int    // the bytes of a sized body, or of the current chunk, that are still to come
	line      []byte // the beginning of the line before a chunk
	isTooLong bool   // data has been dropped
}

// A framing says how the end of a message shows.
type framing int

const (
	streamed framing = iota // only by the end of the stream, which may have many messages
	sized
	chunked  // like streamed
	prefixed // by the length before each message of gRPC
)

// Add returns the body that a piece belongs to, with the piece's part of it added. It returns nil unless the piece is of HTTP.
func (c *Bodies) Add(d fault.Direction, p Piece) *Body {
	if c.open == nil {
		c.open = make(map[bodyKey]*Body)
	}
	switch {
	case p.Of == nil:
		return nil
	case p.Of.Protocol == HTTP1:
		return c.addHTTP1(bodyKey{direction: d}, p)
	case p.Of.Protocol == HTTP2:
		return c.addHTTP2(d, p)
	}
	return nil
}

func (c *Bodies) addHTTP1(key bodyKey, p Piece) *Body {
	isHeader := p.Opens || key.direction == fault.Replies && !p.Payload
	if isHeader {
		c.open[key] = bodyAfter(p, key.direction)
	}
	b := c.open[key]
	switch {
	case b == nil, isHeader, b.HasEnded:
	case b.framing == chunked:
		b.addChunks(p.Bytes)
	default:
		b.add(p.Bytes)
		b.remaining -= len(p.Bytes)
		b.HasEnded = b.framing == sized && b.remaining <= 0
	}
	return b
}

// bodyAfter returns the body that a header of HTTP/1 announces (RFC 9112, section 6.3).
func bodyAfter(header Piece, d fault.Direction) *Body {
	_, status, _ := bytes.Cut(header.Bytes, []byte(" "))
	neverHasOne := header.Of.Commands[0].Verb == "HEAD" || bytes.HasPrefix(status, []byte("204")) || bytes.HasPrefix(status, []byte("304"))
	length, err := strconv.Atoi(headerField(header.Bytes, "Content-Length"))
	switch {
	case d == fault.Replies && neverHasOne:
		return &Body{HasEnded: true}
	case headerField(header.Bytes, "Transfer-Encoding") != "":
		return &Body{framing: chunked}
	case err != nil && d == fault.Replies:
		return &Body{framing: streamed}
	}
	return &Body{framing: sized, remaining: length, HasEnded: length <= 0}
}

func (b *Body) addChunks(raw []byte) {
	for len(raw) > 0 && !b.HasEnded {
		if n := min(b.remaining, len(raw)); n > 0 {
			b.add(raw[:n])
			b.remaining, raw = b.remaining-n, raw[n:]
			continue
		}
		line, rest, isWhole := bytes.Cut(raw, []byte("\n"))
		b.line, raw = append(b.line, line...), rest
		if !isWhole {
			b.HasEnded = len(b.line) > window
			return
		}
		digits, _, _ := strings.Cut(string(b.line), ";")
		b.line = b.line[:0]
		if digits = strings.TrimSpace(digits); digits != "" { // an empty line follows each chunk
			n, err := strconv.ParseUint(digits, 16, 30)
			b.remaining, b.HasEnded = int(n), n == 0 || err != nil
		}
	}
}

func (c *Bodies) addHTTP2(d fault.Direction, p Piece) *Body {
	f, _, err := h2.Read(p.Bytes)
	if err != nil {
		return nil
	}
	key := bodyKey{d, f.Stream}
	b := c.open[key]
	if b == nil {
		b = new(Body)
		if p.Of.isGRPC {
			b.framing = prefixed
		}
		remember(c.open, key, b)
	}
	if f.Kind == h2.Data {
		b.add(f.Body)
	}
	if b.HasEnded = f.Kind == h2.Reset || f.Flags&h2.EndStream != 0; b.HasEnded {
		delete(c.open, key)
	}
	return b
}

func (b *Body) add(data []byte) {
	if b.isTooLong = b.isTooLong || len(b.data)+len(data) > maxWhole; b.isTooLong {
		b.data = nil
	} else {
		b.data = append(b.data, data...)
	}
}

// Take removes the next message whose end is known. Its data is nil if it is compressed or too long. ok is false if there is none.
func (b *Body) Take() (data []byte, ok bool) {
	const prefix = 5 // a flag for compression, and the length
	switch {
	case b.isTooLong:
		b.isTooLong = b.framing == sized || b.framing == prefixed // what follows would be a fragment
		return nil, false
	case b.framing == sized && b.HasEnded && b.data != nil:
		data, b.data = b.data, nil
		return data, true
	case b.framing != prefixed || len(b.data) < prefix:
		return nil, false
	}
	end := prefix + int(min(binary.BigEndian.Uint32(b.data[1:]), maxWhole))
	if end > len(b.data) {
		return nil, false
	}
	if isCompressed := b.data[0] != 0; !isCompressed {
		data = b.data[prefix:end]
	}
	b.data = b.data[end:]
	return data, true
}

// Peek returns the bytes of a body that does not say where its messages end, since the last call of Discard. They may be one
// message, or only its beginning.
func (b *Body) Peek() []byte {
	if b.framing == sized || b.framing == prefixed {
		return nil
	}
	return b.data
}

// Discard removes the result of Peek.
func (b *Body) Discard() {
	if b.Peek() != nil {
		b.data = nil
	}
}

// IsAwaited reports whether Take or Peek is going to have more, if the body goes on.
func (b *Body) IsAwaited() bool { return !b.HasEnded && !b.isTooLong && b.Peek() == nil }
