package wire

import (
	"bytes"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

type order struct {
	Key, Value string
	Version    int
	Password   string            `json:",omitempty"`
	Parts      []float64         `json:",omitempty"`
	By         map[string]*order `json:",omitempty"`
}

func hide(key, text []byte) []byte {
	if string(key) == "Password" {
		return []byte("***")
	}
	return text
}

func TestShow(t *testing.T) {
	long := strings.Repeat("ü", 40)
	for _, test := range []struct{ got, want string }{
		{shown(t, order{Key: "order-5", Value: "two words", Version: -7}), `{Key: order-5, Value: "two words", Version: -7}`},
		{shown(t, order{Password: "x", Parts: []float64{1.5, 2}}), `{Key: "", Value: "", Version: 0, Password: ***, Parts: [1.5, 2]}`},
		{shown(t, order{By: map[string]*order{"a": nil}}), `{Key: "", Value: "", Version: 0, By: {a: nil}}`},
		{shown(t, struct{}{}), ""},
		{shown(t, 300), "300"},
		{shown(t, true), "true"},
		{shown(t, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)), "2026-01-02T03:04:05Z"},
		{shown(t, "order-5"), "order-5"},
		{shown(t, ""), `""`},
		{shown(t, []byte{0, 1, 2}), "3 bytes"},
		{shown(t, []string{long}), "[" + strings.Repeat("ü", 30) + "…]"},
		{Show([]byte{0xa1}, false, hide), "{: }"}, // cut
		{Show([]byte{0xff}, false, hide), ""},
	} {
		if test.got != test.want {
			t.Errorf("got  %s\nwant %s", test.got, test.want)
		}
	}
	if got := shown(t, bytes.Repeat([]byte("x"), 1<<20)); got != strings.Repeat("x", shownString)+"…" {
		t.Errorf("1 MiB of text: %s", got)
	}
	many := make([]int, 1<<20)
	if got := shown(t, many); len(got) > shownMost+10 || !strings.HasSuffix(got, "…") {
		t.Errorf("a million numbers: %s", got)
	}
}

func shown[T any](t *testing.T, v T) string {
	t.Helper()
	b, err := Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	_, text := any(v).(string)
	_, raw := any(v).([]byte)
	return Show(b, text || raw, hide)
}

// FuzzShow checks that Show turns any input into a text of bounded length.
func FuzzShow(f *testing.F) {
	for _, v := range []any{order{Key: "k", By: map[string]*order{"x": {}}}, "text", []int{1, 2}} {
		b, err := Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, false)
	}
	f.Fuzz(func(t *testing.T, b []byte, raw bool) {
		if got := Show(b, raw, hide); len(got) > 3*shownMost || utf8.Valid(b) && !utf8.ValidString(got) {
			t.Errorf("%q: %q", b, got)
		}
	})
}

func BenchmarkShow(b *testing.B) {
	body, err := Marshal(order{Key: "order-5", Value: "v26", Version: 7})
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		Show(body, false, hide)
	}
}
