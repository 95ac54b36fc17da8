package wire

import (
	"bytes"
	"encoding/binary"
	"testing"
)

type hello struct {
	Protocol       int
	Module, Secret string
}

// FuzzGreeting reads a greeting of anybody who can connect. No more is taken from
// the stream than it says, nor than there may be.
func FuzzGreeting(f *testing.F) {
	var b bytes.Buffer
	if err := Greet(&b, hello{Protocol: 1, Module: "v1.0.0", Secret: "s"}); err != nil {
		f.Fatal(err)
	}
	f.Add(b.Bytes())
	f.Add([]byte{0xff, 0xff})
	f.Add([]byte{0, 0})
	f.Add([]byte("\x00\x02{}more"))
	f.Add([]byte("\x00\x04null"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		in := bytes.NewReader(stream)
		var h hello
		err := Greeted(in, &h)
		taken := len(stream) - in.Len()
		if taken > 2+greetingMost {
			t.Errorf("%d bytes were taken", taken)
		}
		if err != nil {
			return
		}
		if n := int(binary.BigEndian.Uint16(stream)); taken != 2+n {
			t.Errorf("%d bytes were taken of %d", taken, 2+n)
		}
		var b bytes.Buffer
		var again hello
		if err := Greet(&b, h); err != nil {
			return // JSON had said more in less: invalid UTF-8
		}
		if err := Greeted(&b, &again); err != nil || again != h {
			t.Errorf("%+v, then %+v, %v", h, again, err)
		}
	})
}
