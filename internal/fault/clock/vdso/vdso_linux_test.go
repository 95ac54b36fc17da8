//go:build amd64 || arm64

package vdso

import (
	"bytes"
	"encoding/hex"
	"math/big"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"
)

// The bytes after codeSize are not copied.
func TestStubFits(t *testing.T) {
	begin := uintptr(unsafe.Pointer(stubAddress()))
	if f := runtime.FuncForPC(begin + codeSize); f != nil && f.Entry() == begin {
		t.Errorf("the stub is longer than %d bytes", codeSize)
	}
	if patchSize != 608 {
		t.Errorf("the patch has %d bytes: update docs/reference/clocks.md", patchSize)
	}
}

// Each function is at 0x10, and its trampoline at 0x100.
func TestTrampolines(t *testing.T) {
	for _, tt := range []struct {
		name           string
		arch           *arch
		function, want string
	}{
		{"frame", &amd64, "55 4889e5 4157", "55 4889e5 4157 e90bffffff"},
		{"tail call", &amd64, "e9f0000000", "e900000000"},
		{"landing pad", &amd64, "f30f1efa e9ec000000", "f30f1efa e9fcffffff"},
		{"near branch", &amd64, "83ff0f 7710", "83ff0f 0f871cffffff e907ffffff"},
		{"far branch", &amd64, "55 83ff0f 0f8710000000", "55 83ff0f 0f8720ffffff e90bffffff"},
		{"relative to rip", &amd64, "55 488d0500000000", ""},
		{"plain", &arm64, "1f3c0071", "1f3c0071 c4ffff17"},
		{"landing pad", &arm64, "5f2403d5 1f3c0071", "5f2403d5 1f3c0071 c4ffff17"},
		{"signed frame", &arm64, "3f2303d5 fd7bbfa9", "3f2303d5 fd7bbfa9 c4ffff17"},
		{"tail call", &arm64, "fcffff17", "c0ffff17"},
		{"relative to pc", &arm64, "02000010", ""},
	} {
		decode := func(s string) []byte {
			b, _ := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
			return b
		}
		image := make([]byte, 0x200)
		copy(image[0x10:], decode(tt.function))
		if got := tt.arch.trampoline(image, 0x10, 0x100); !bytes.Equal(got, decode(tt.want)) {
			t.Errorf("%s%s: got %x, want %s", tt.arch.prefix, tt.name, got, tt.want)
		}
	}
}

func TestParse(t *testing.T) {
	if own() == nil {
		t.Skip("there is no vDSO")
	}
	header := unsafe.Slice((*byte)(own()), 64)
	image := slices.Clone(unsafe.Slice((*byte)(own()), le.Uint64(header[40:])+64*uint64(le.Uint16(header[60:]))))
	m, err := Parse(image)
	if err != nil {
		t.Fatal(err)
	}
	for want, spoil := range map[string]func(b []byte) []byte{
		"not a 64-bit program": func(b []byte) []byte { b[4] = 1; return b },
		"not a valid ELF file": func(b []byte) []byte { return b[:100] },
		"has 8 bytes free":     func(b []byte) []byte { le.PutUint64(b[64+32:], uint64(len(b)-8)); return b },
		"has no clock_gettime": func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("gettime\x00"), []byte("nothing\x00")) },
	} {
		if _, err := Parse(spoil(slices.Clone(image))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}

	// A child inherits the patch, and must not get a trampoline that leads back to the stub.
	for _, w := range m.Patch(Params{}) {
		copy(image[w.Offset:], w.Data)
	}
	if m, err = Parse(image); err != nil || len(m.Patch(Params{})) != 1 {
		t.Errorf("a patched vDSO gets more than new parameters: %v", err)
	}
}

func TestDeadline(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 1000 {
		p, now := Params{Rate: One}, Readings{Realtime: 1e18}
		if i%2 == 0 {
			p.Rate = One/1000 + r.Int64N(1000*One)>>r.IntN(20)
		}
		p.Base[Realtime], p.Value[Realtime] = now[Realtime]-r.Int64N(1e12), r.Int64N(5e18)
		at := p.Map(now)[Realtime] + r.Int64N(1e13) - 1e12
		got := p.Deadline(Realtime, at, now)
		if p.Map(Readings{Realtime: got})[Realtime] < at || p.Map(Readings{Realtime: got - 3000})[Realtime] >= at {
			t.Fatalf("%+v does not reach %d just before %d", p, at, got)
		}
		if first, last := p.Deadline(Realtime, 0, now), p.Deadline(Realtime, 7e18, now); first < 1 || first > now[Realtime] || last < now[Realtime] {
			t.Fatalf("%+v: the extreme deadlines are %d and %d", p, first, last)
		}
	}
}

func TestMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		p, now := Params{Rate: r.Int64N(1000 * One)}, Readings{Realtime: r.Int64N(1e15)}
		p.Base[Realtime], p.Value[Realtime] = r.Int64N(1e15), r.Int64N(2e18)
		want := big.NewInt(now[Realtime] - p.Base[Realtime])
		want.Rsh(want.Mul(want, big.NewInt(p.Rate)), 32)
		if got := p.Map(now)[Realtime] - p.Value[Realtime]; got != want.Int64() {
			t.Fatalf("%+v at %d: got %d, want %d", p, now[Realtime], got, want)
		}
	}
}
