package capture

import (
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
)

func TestReleaseOf(t *testing.T) {
	for version, want := range map[string]string{
		"go1.26.8": "go1.26", "go1.27": "go1.27", "go1.27rc1": "go1.27", "go1.26.8-X:nodwarf5": "go1.26",
		"go1.270.1": "go1.270", "devel +abc": "devel +abc",
	} {
		if got := releaseOf(version); got != want {
			t.Errorf("releaseOf(%q) = %q, want %q", version, got, want)
		}
	}
}

// TestMarks has the output of Go 1.27 with -json, so that it is checked under any release.
func TestMarks(t *testing.T) {
	const printed = "\x16=== RUN   TestX\n" +
		"\x0f    x_test.go:1: \x1b\x1b[31mred \x1b\x0e\n" +
		"        two\x0e\n" +
		"\x16--- FAIL: TestX (0.00s)\n"
	var out strings.Builder
	l := &listener{to: &out, marksErrors: true, said: make(map[string][]byte)}
	io.WriteString(l, printed)
	if got, want := string(l.heard("TestX")), "    x_test.go:1: \x1b[31mred \x0e\n        two\n"; got != want {
		t.Errorf("captured %q, want %q", got, want)
	}
	if out.String() != printed {
		t.Errorf("go test got %q, want %q", &out, printed)
	}
}

func TestCutFramingKeepsTheTestsOwnMarks(t *testing.T) {
	for _, c := range []struct{ version, line, text, framing string }{
		{"go1.26", "hello \x16\x03\x01 world", "hello \x16\x03\x01 world", ""},
		{"go1.26", "a\x16b\x16--- FAIL: TestX (0.00s)", "a\x16b", "--- FAIL: TestX (0.00s)"},
		{"go1.26", "\x16PASS", "", "PASS"},
		{"go1.27", "a\x1b\x16b\x16=== RUN   TestX", "a\x16b", "=== RUN   TestX"},
	} {
		if text, framing := FramingOf(c.version)(c.line); text != c.text || framing != c.framing {
			t.Errorf("%s: %q is cut into %q, %q; want %q, %q", c.version, c.line, text, framing, c.text, c.framing)
		}
	}
}

// A testing.T with other private fields gives an error, not a panic or an empty log.
func TestOtherLayouts(t *testing.T) {
	type printer struct {
		w          io.Writer
		lastNameMu sync.Mutex
		lastName   string
	}
	type root[Printer any] struct {
		mu     sync.RWMutex
		w      io.Writer
		chatty Printer
	}
	layout := func(common any) reflect.Value { // a testing.T with that as its field common
		v := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "common", PkgPath: "testing", Type: reflect.TypeOf(common).Elem()}})).Elem()
		reflect.NewAt(v.Field(0).Type(), v.Field(0).Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(common).Elem())
		return v
	}
	if _, err := listen(layout(&root[*printer]{mu: sync.RWMutex{}, w: io.Discard, chatty: &printer{io.Discard, sync.Mutex{}, ""}})); err != nil {
		t.Fatalf("today's layout: %v", err)
	}
	for name, v := range map[string]reflect.Value{
		"no fields":          reflect.ValueOf(&struct{}{}).Elem(),
		"common is a number": layout(new(int)),
		"no printer":         layout(&struct{}{}),
		"nil printer":        layout(&root[*printer]{}),
		"another printer":    layout(&root[*struct{}]{chatty: &struct{}{}}),
		"two writers":        layout(&root[*printer]{w: io.Discard, chatty: &printer{}}),
	} {
		_, verbose := listen(v)
		_, plain := buffered(v)
		for _, err := range []error{verbose, plain} {
			if err == nil || !strings.Contains(err.Error(), "private fields") {
				t.Errorf("%s: got %v, want an error about private fields", name, err)
			}
		}
	}
}
