package wire

import (
	"encoding/binary"
	"math"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/distkit/dist/internal/text/clip"
)

// The maximum size of a shown value, and of each string in it, in bytes.
const (
	shownMost   = 160
	shownString = 60
)

// Show formats a value that Marshal has encoded, for display: {Key: order-5, Version: 7}. A long value is cut, and only the part
// that is shown is decoded. raw is the result of IsRaw for the value's type. hide replaces texts that may contain secrets; its
// key is nil for a text that is not in a field.
func Show(b []byte, raw bool, hide func(key, text []byte) []byte) string {
	s := shower{rest: b, hide: hide, out: make([]byte, 0, shownMost)}
	if raw {
		s.text(nil, b)
	} else {
		s.value(nil, 0)
	}
	if s.full() {
		s.out = append(s.out, "…"...)
	}
	if text := string(s.out); text != "{}" { // struct{} carries no information
		return text
	}
	return ""
}

type shower struct {
	out  []byte
	rest []byte
	hide func(key, text []byte) []byte
}

func (s *shower) full() bool { return len(s.out) >= shownMost-3 }

// Major types of CBOR (RFC 8949, section 3.1).
const (
	cborUint = iota
	cborNegative
	cborBytes
	cborText
	cborArray
	cborMap
	cborTag
	cborSimple
)

// value writes the next item. An item that it cannot read ends the output.
func (s *shower) value(key []byte, level int) {
	major, info, n, ok := s.head()
	if !ok || s.full() || level > 20 {
		s.rest = nil
		return
	}
	switch major {
	case cborUint:
		s.out = strconv.AppendUint(s.out, n, 10)
	case cborNegative:
		s.out = strconv.AppendInt(s.out, -1-int64(n), 10)
	case cborBytes, cborText:
		n = min(n, uint64(len(s.rest)))
		s.text(key, s.rest[:n])
		s.rest = s.rest[n:]
	case cborArray:
		s.out = append(s.out, '[')
		for i := uint64(0); i < n && s.rest != nil && !s.full(); i++ {
			if i > 0 {
				s.out = append(s.out, ", "...)
			}
			s.value(key, level+1)
		}
		s.out = append(s.out, ']')
	case cborMap:
		s.out = append(s.out, '{')
		for i := uint64(0); i < n && s.rest != nil && !s.full(); i++ {
			if i > 0 {
				s.out = append(s.out, ", "...)
			}
			before := len(s.out)
			s.value(nil, level+1)
			name := s.out[before:]
			s.out = append(s.out, ": "...)
			s.value(name, level+1)
		}
		s.out = append(s.out, '}')
	case cborTag:
		s.tagged(n, key, level)
	case cborSimple:
		s.simple(info, n)
	}
}

// tagged writes the item that follows a tag.
func (s *shower) tagged(tag uint64, key []byte, level int) {
	switch tag {
	case tagMessage:
		s.head()
		s.value(key, level+1) // the preview
		if _, _, n, ok := s.head(); ok {
			s.rest = s.rest[min(n, uint64(len(s.rest))):]
		}
	case tagLength:
		s.value(key, level+1)
		s.out = append(s.out, " bytes"...)
	default:
		s.value(key, level+1) // a time, as its text
	}
}

// head reads the beginning of an item.
func (s *shower) head() (major, info byte, n uint64, ok bool) {
	if len(s.rest) == 0 {
		return 0, 0, 0, false
	}
	major, info = s.rest[0]>>5, s.rest[0]&31
	s.rest = s.rest[1:]
	if info < 24 {
		return major, info, uint64(info), true
	}
	size := 1 << (info - 24)
	if info > 27 || len(s.rest) < size { // Marshal writes no items of unknown length
		return 0, 0, 0, false
	}
	var b [8]byte
	copy(b[8-size:], s.rest[:size])
	s.rest = s.rest[size:]
	return major, info, binary.BigEndian.Uint64(b[:]), true
}

func (s *shower) simple(info byte, n uint64) {
	switch info {
	case 20:
		s.out = append(s.out, "false"...)
	case 21:
		s.out = append(s.out, "true"...)
	case 26:
		s.out = strconv.AppendFloat(s.out, float64(math.Float32frombits(uint32(n))), 'g', -1, 32)
	case 27:
		s.out = strconv.AppendFloat(s.out, math.Float64frombits(n), 'g', -1, 64)
	default:
		s.out = append(s.out, "nil"...)
	}
}

// text writes a string, in quotes if its end would otherwise be unclear. For binary data it writes the number of bytes.
func (s *shower) text(key, b []byte) {
	part := clip.Prefix(b, shownString)
	readable, plain := looks(part)
	if !readable {
		s.out = append(strconv.AppendInt(s.out, int64(len(b)), 10), " bytes"...)
		return
	}
	text := s.hide(key, part)
	if plain && len(text) > 0 {
		s.out = append(s.out, text...)
	} else {
		s.out = strconv.AppendQuote(s.out, string(text))
	}
	if len(part) < len(b) {
		s.out = append(s.out, "…"...)
	}
}

// looks reports whether a text is readable, and whether it is plain: its end is clear without quotes.
func looks(b []byte) (readable, plain bool) {
	plain = true
	for i := 0; i < len(b); {
		if c := b[i]; c < utf8.RuneSelf {
			if c < ' ' && c != '\n' && c != '\t' && c != '\r' || c == 0x7f {
				return false, false
			}
			if c <= ' ' || c == ',' || c == '"' || c == '{' || c == '}' || c == '[' || c == ']' {
				plain = false
			}
			i++
			continue
		}
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			return false, false
		}
		i += n
	}
	return true, plain
}
