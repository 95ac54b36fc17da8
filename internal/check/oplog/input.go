package oplog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
)

// The limits of files that are read, in any format.
const (
	MaxFileSize = 2 << 30  // bytes, after decompression
	MaxOpSize   = 32 << 20 // bytes of one operation
	MaxOps      = 10_000_000
	MaxValues   = 4_000_000 // in one operation, counting collections and the keys of maps
	MaxDepth    = 100       // of collections within collections

	// Beyond its first MaxOpSize bytes, gzipped data may expand at most this many times. Histories
	// expand about 10 times, and decompression bombs 1000 times.
	MaxExpansion = 200
)

// The errors of an operation that is beyond the limits.
var (
	ErrTooMany = fmt.Errorf("an operation has more values than the limit of %d", MaxValues)
	ErrTooDeep = fmt.Errorf("values are nested more deeply than the limit of %d", MaxDepth)
)

// checkShape enforces MaxValues and MaxDepth on a line of JSON, before decoding allocates for its values.
func checkShape(line []byte) error {
	if len(line) <= MaxValues && bytes.Count(line, []byte("["))+bytes.Count(line, []byte("{")) <= MaxDepth {
		return nil
	}
	values, depth, quoted := 1, 0, false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '[', c == '{':
			if depth++; depth > MaxDepth {
				return ErrTooDeep
			}
			if rest := bytes.TrimLeft(line[i+1:], " \t\r"); len(rest) > 0 && rest[0] != ']' && rest[0] != '}' {
				values++
			}
		case c == ']', c == '}':
			depth--
		case c == ',', c == ':':
			values++
		}
		if values > MaxValues {
			return ErrTooMany
		}
	}
	return nil
}

// A LineError says where a file is damaged.
type LineError struct {
	Line int // from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *LineError) Unwrap() error { return e.Err }

// Unpack returns the text in r: decompressed if it is gzipped, and without a byte order mark.
// Reading fails beyond MaxFileSize and MaxExpansion. UTF-16 and other archives are errors.
func Unpack(r io.Reader) (*bufio.Reader, error) {
	const bufferSize = 64 << 10
	packed := &meter{r: r}
	text := bufio.NewReaderSize(packed, bufferSize)
	if start, _ := text.Peek(2); string(start) == "\x1f\x8b" {
		z, err := gzip.NewReader(text)
		if err != nil {
			return nil, fmt.Errorf("the gzipped data is damaged or cut off: %w", err)
		}
		text = bufio.NewReaderSize(&meter{r: z, packed: packed}, bufferSize)
	}
	start, _ := text.Peek(4)
	for _, other := range [][2]string{{"PK\x03\x04", "zip"}, {"\x28\xb5\x2f\xfd", "zstd"}, {"\xfd7zX", "xz"}, {"BZh", "bzip2"}, {"\x1f\x8b", "gzip twice"}} {
		if bytes.HasPrefix(start, []byte(other[0])) {
			return nil, fmt.Errorf("the file is compressed with %s: unpack it first", other[1])
		}
	}
	switch s := string(start) + "...."; {
	case s[:3] == "\ufeff":
		text.Discard(3)
	case s[:2] == "\xff\xfe", s[:2] == "\xfe\xff", (s[0] == 0) != (s[1] == 0), s[:4] == "\x00\x00\xfe\xff":
		return nil, errors.New("the file is in UTF-16 or UTF-32, or is not text: save it as UTF-8")
	}
	return text, nil
}

// A meter enforces the limits of size. Its first error is final, so that Peek cannot lose it.
type meter struct {
	r      io.Reader
	packed *meter // the meter of the compressed input, if r decompresses it
	n      int64
	err    error
}

func (m *meter) Read(p []byte) (n int, err error) {
	if m.err != nil {
		return 0, m.err
	}
	n, m.err = m.r.Read(p)
	switch m.n += int64(n); {
	case m.n > MaxFileSize:
		m.err = fmt.Errorf("the history is larger than the limit of %d GiB", MaxFileSize>>30)
	case m.packed == nil:
	case m.n > MaxOpSize+MaxExpansion*m.packed.n:
		m.err = fmt.Errorf("the gzipped data expands beyond the limit of %d times its size: unpack it first, if it is a history", MaxExpansion)
	case m.err != nil && m.err != io.EOF && m.err != m.packed.err:
		m.err = fmt.Errorf("the gzipped data is damaged or cut off: %w", m.err)
	}
	return n, m.err
}

// IsComment reports whether a line without leading space is a comment or empty.
func IsComment(line []byte) bool {
	return len(line) == 0 || line[0] == ';' || line[0] == '#' || bytes.HasPrefix(line, []byte("//"))
}
