package protocol

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"golang.org/x/net/http2/hpack"

	"github.com/distkit/dist/internal/protocol/h2"
)

// http2 parses HTTP/2 (RFC 9113), and gRPC on top of it.
//
// A gRPC request opens with its first DATA frame, for which its handler waits. That frame has the arguments, which tell parallel
// calls apart, and unlike HEADERS it can be delayed without upsetting the compression of headers.
type http2 struct {
	decoder *hpack.Decoder
	streams map[uint32]*h2Stream
	first   uint32 // the first stream whose HEADERS were seen; 0 before that
}

type h2Stream struct {
	method, path, contentType string // "" if it was indexed before the parser began
	last                      *Request
	answered                  bool // the server has sent HEADERS
	replied                   bool // and DATA, since last
}

// h2TableSize is the size of the table of headers, until a header block changes it.
const h2TableSize = 4096

// readH2 is h2.Read for a parser. The second result has the size of the frames, or is short or confused.
func readH2(b []byte) (h2.Frame, frame) {
	f, size, err := h2.Read(b)
	switch {
	case errors.Is(err, h2.ErrShort):
		return f, short
	case err != nil:
		return f, confused
	}
	return f, frame{size: size}
}

func newHTTP2() parser {
	p := &http2{decoder: hpack.NewDecoder(h2TableSize, nil), streams: make(map[uint32]*h2Stream)}
	p.decoder.SetAllowedMaxDynamicTableSize(h2.MaxFrame)
	// Empty entries, of 32 bytes each, stand for those that an open connection already has.
	p.decoder.DecodeFull(bytes.Repeat([]byte{0x40, 0, 0}, h2TableSize/32))
	return p
}

func beginsHTTP2(b []byte) bool {
	f, measured := readH2(b)
	if measured.size <= 0 || f.Kind != h2.Headers || f.Stream%2 == 0 {
		return bytes.HasPrefix(b, []byte(h2.Preface))
	}
	fields, _ := newHTTP2().(*http2).decoder.DecodeFull(f.Body)
	return slices.ContainsFunc(fields, func(f hpack.HeaderField) bool { return f.Name == ":scheme" })
}

// stream returns the state of a stream, or nil if it has ended.
func (p *http2) stream(id uint32) *h2Stream {
	if p.streams[id] == nil && 0 < id && id < p.first { // it is older than the parser
		p.streams[id] = new(h2Stream)
	}
	return p.streams[id]
}

func (p *http2) request(b []byte) frame {
	if bytes.HasPrefix(b, []byte(h2.Preface)) {
		return frame{size: len(h2.Preface)}
	}
	f, result := readH2(b)
	if result.size <= 0 {
		return result
	}
	switch s := p.stream(f.Stream); {
	case f.Kind == h2.Headers:
		return p.headers(f, result.size)
	case f.Kind == h2.Reset:
		delete(p.streams, f.Stream)
	case f.Kind != h2.Data, s == nil:
	case s.last == nil, s.replied && len(f.Body) > 0: // the other messages of an upload are its pieces
		result = opening(result.size, s.message(f))
	default:
		result.of = s.last
	}
	result.payload = result.of != nil && len(f.Body) > 0
	return result
}

func (p *http2) headers(f h2.Frame, size int) frame {
	fields, err := p.decoder.DecodeFull(f.Body)
	if err != nil {
		return confused
	}
	if s := p.streams[f.Stream]; s != nil { // trailers
		return frame{size: size, of: s.last}
	}
	s := new(h2Stream)
	for _, field := range fields {
		switch field.Name {
		case ":method":
			s.method = field.Value
		case ":path":
			s.path = field.Value
		case "content-type":
			s.contentType = field.Value
		}
	}
	if s.method == "POST" && s.contentType == "" && slices.Contains(fields, hpack.HeaderField{}) { // it may be gRPC
		s.path = ""
	}
	p.streams[f.Stream], p.first = s, cmp.Or(p.first, f.Stream)
	if (s.isGRPC() || s.path == "") && f.Flags&h2.EndStream == 0 {
		return frame{size: size}
	}
	s.last = s.describe()
	s.last.Oversized = f.Flags&h2.EndHeaders == 0
	if !s.last.Oversized {
		s.last.Refuse = func(opening []byte) Refusal { return refuseHTTP2(f.Stream, opening) }
	}
	return opening(size, s.last)
}

func (s *h2Stream) isGRPC() bool { return strings.HasPrefix(s.contentType, "application/grpc") }

// describe returns a request with the stream's command.
func (s *h2Stream) describe() *Request {
	switch {
	case s.path == "":
		return new(Request)
	case s.isGRPC():
		r := named(s.path, "", nil)
		r.isGRPC = true
		return r
	}
	r := named(s.method, s.path, nil)
	r.Access = httpAccess(s.method)
	return r
}

// message returns the request that a DATA frame opens.
func (s *h2Stream) message(f h2.Frame) *Request {
	r := s.describe()
	if len(f.Body) > 0 && f.Body[0] <= 1 { // gRPC's flag for compression
		r.Text = string(f.Body[:min(len(f.Body), window)])
	}
	if s.isGRPC() && s.last == nil && !s.answered {
		r.Movable, r.Refuse = true, func(opening []byte) Refusal { return refuseGRPC(f.Stream, opening) }
	}
	s.last, s.replied = r, false
	return r
}

func (p *http2) reply(b []byte) frame {
	f, result := readH2(b)
	if result.size <= 0 || f.Kind > h2.Headers && f.Kind != h2.Reset {
		return result
	}
	s := p.stream(f.Stream)
	if s == nil {
		return result
	}
	if f.Kind == h2.Reset || f.Flags&h2.EndStream != 0 {
		delete(p.streams, f.Stream)
	}
	s.answered, s.replied = true, s.replied || f.Kind == h2.Data
	if s.last == nil && s.replied { // the server speaks first
		s.last, result.opens = s.describe(), true
	}
	result.of, result.payload = s.last, f.Kind == h2.Data
	return result
}

// headerBlock encodes names and values without touching the receiver's dynamic table.
func headerBlock(pairs ...string) []byte {
	var b bytes.Buffer
	encoder := hpack.NewEncoder(&b)
	for pair := range slices.Chunk(pairs, 2) {
		encoder.WriteField(hpack.HeaderField{Name: pair[0], Value: pair[1], Sensitive: true})
	}
	return b.Bytes()
}

// refuseHTTP2 answers 503. The server has to decode each header block, so it gets this one with a forbidden field added, and
// rejects it without calling a handler. DATA still passes, for the sake of flow control.
func refuseHTTP2(stream uint32, headers []byte) Refusal {
	forward := slices.Concat(headers, h2.Frame{Kind: h2.Continuation, Flags: h2.EndHeaders, Stream: stream, Body: headerBlock("connection", "close")}.Encode())
	forward[4] &^= h2.EndHeaders
	answer := h2.Frame{Kind: h2.Headers, Flags: h2.EndHeaders | h2.EndStream, Stream: stream, Body: headerBlock(":status", "503")}.Encode()
	// The answer waits for the rejection, or it could overtake the SETTINGS of a new connection.
	return Refusal{Forward: forward, KeepRest: true, Rewrite: func(piece []byte) []byte {
		if f, _ := readH2(piece); f.Kind == h2.Reset {
			piece = h2.Frame{Kind: h2.Reset, Flags: 0, Stream: stream, Body: make([]byte, 4)}.Encode() // no error
		}
		piece, answer = append(answer, piece...), nil
		return piece
	}}
}

// refuseGRPC answers UNAVAILABLE, and cancels the call before the server has its arguments.
func refuseGRPC(stream uint32, data []byte) Refusal {
	cancel := h2.Frame{Kind: h2.Reset, Flags: 0, Stream: stream, Body: []byte{0, 0, 0, 8}}
	status := headerBlock(":status", "200", "content-type", "application/grpc", "grpc-status", "14", "grpc-message", refusedBy)
	return Refusal{
		Forward: append(cancel.Encode(), data...), KeepRest: true,
		Answer: h2.Frame{Kind: h2.Headers, Flags: h2.EndHeaders | h2.EndStream, Stream: stream, Body: status}.Encode(),
	}
}
