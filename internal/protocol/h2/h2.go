// Package h2 reads and writes the frames of HTTP/2 (RFC 9113), for the parser of sweeps and for the
// gRPC readiness check. The Framer of golang.org/x/net would bring net/http and crypto/tls into every
// test binary.
package h2

import (
	"encoding/binary"
	"errors"
	"slices"
)

const (
	// Preface is what a client sends before its first frame.
	Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	// HeaderSize is the size of a frame without its payload.
	HeaderSize = 9
	// MaxFrame is the size of the largest frame that [Read] accepts. Peers could agree on 16 MiB.
	MaxFrame = 4 << 20
)

// The types of frames.
const (
	Data         = 0
	Headers      = 1
	Reset        = 3
	Settings     = 4
	Ping         = 6
	GoAway       = 7
	Continuation = 9
)

// The flags of frames.
const (
	EndStream  = 0x01
	Ack        = 0x01
	EndHeaders = 0x04
	Padded     = 0x08
	Priority   = 0x20
)

// A Frame is one frame, or a HEADERS frame together with its CONTINUATION frames.
type Frame struct {
	Kind, Flags byte
	Stream      uint32
	Body        []byte // without padding and priority
}

// The errors of [Read].
var (
	ErrShort   = errors.New("the frame is incomplete")
	ErrInvalid = errors.New("not a frame of HTTP/2")
)

// PayloadSize returns the number of bytes that follow a frame's header.
func PayloadSize(header []byte) int { return int(binary.BigEndian.Uint32(header) >> 8) }

// Read returns the frame at the beginning of b, and the number of bytes that it takes up. The frame may have any type,
// because a receiver has to ignore those that it does not know (RFC 9113, section 4.1).
func Read(b []byte) (first Frame, size int, err error) {
	for at := 0; ; {
		if len(b) < at+HeaderSize {
			return first, 0, ErrShort
		}
		f := Frame{Kind: b[at+3], Flags: b[at+4], Stream: binary.BigEndian.Uint32(b[at+5:])}
		end := at + HeaderSize + PayloadSize(b[at:])
		switch {
		case end > MaxFrame, at > 0 && f.Kind != Continuation:
			return first, 0, ErrInvalid
		case end > len(b):
			return first, 0, ErrShort
		}
		if f.Body = f.unpadded(b[at+HeaderSize : end]); at == 0 {
			first = f
		} else {
			first.Body = slices.Concat(first.Body, f.Body)
		}
		if at = end; first.Kind != Headers || f.Flags&EndHeaders != 0 {
			return first, end, nil
		}
	}
}

func (f Frame) unpadded(body []byte) []byte {
	if f.Kind <= Headers && f.Flags&Padded != 0 && len(body) > 0 {
		body = body[1:max(1, len(body)-int(body[0]))]
	}
	if f.Kind == Headers && f.Flags&Priority != 0 {
		body = body[min(5, len(body)):]
	}
	return body
}

// Encode returns the frame as it is sent.
func (f Frame) Encode() []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(f.Body))<<8|uint32(f.Kind))
	return append(binary.BigEndian.AppendUint32(append(b, f.Flags), f.Stream), f.Body...)
}
