package wire

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
)

// greetingMost is how long a greeting may be, in bytes.
const greetingMost = 4 << 10

// Greet writes one side's greeting, which precedes a Conn between two sides that may have different versions. It consists of two
// bytes of length, big endian, and JSON, which all versions understand.
func Greet(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err == nil && len(b) > greetingMost {
		err = fmt.Errorf("a greeting of %d bytes: at most %d", len(b), greetingMost)
	}
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
	return err
}

// Greeted reads the greeting that the other side has written with Greet, and nothing beyond it.
func Greeted(r io.Reader, v any) error {
	var size [2]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return err
	}
	n := int(binary.BigEndian.Uint16(size[:]))
	if n > greetingMost {
		return fmt.Errorf("a greeting of %d bytes: at most %d", n, greetingMost)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

const modulePath = "github.com/distkit/dist"

// ModuleVersion is the version of dist in the running program, for greetings.
var ModuleVersion = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "(unknown)"
	}
	if info.Main.Path == modulePath {
		return info.Main.Version
	}
	for _, m := range info.Deps {
		if m.Path == modulePath {
			if m.Replace != nil && m.Replace.Version != "" {
				return m.Replace.Version
			}
			return m.Version
		}
	}
	return "(unknown)"
})
