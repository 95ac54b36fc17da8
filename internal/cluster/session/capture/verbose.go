package capture

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"reflect"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
)

// With -v or -json, package testing prints a test's log at once and keeps nothing. So dist replaces
// the writer that package testing prints to with one that also keeps a copy. That takes writing to
// private fields, which is only done in these releases of Go. Before adding one, read what has
// changed in src/testing/testing.go, and run this package's tests with it.
var releases = map[string]struct{ marksErrors bool }{
	"go1.26": {},
	"go1.27": {marksErrors: true},
	"go1.28": {marksErrors: true},
}

// goVersion is a variable for tests.
var goVersion = goruntime.Version()

// releaseOf returns "go1.27" for "go1.27.3", "go1.27rc1" and the like.
func releaseOf(version string) string {
	rest, ok := strings.CutPrefix(version, "go1.")
	if !ok {
		return version
	}
	return strings.TrimSuffix(version, strings.TrimLeft(rest, "0123456789"))
}

// Control characters in the output of package testing; see "go doc cmd/test2json".
const (
	markFraming    = 0x16 // ^V, with -json: begins a line such as "=== RUN"
	markErrorBegin = 0x0f // ^O, with -json, since Go 1.27
	markErrorEnd   = 0x0e // ^N, likewise
	markEscape     = 0x1b // ^[, since Go 1.27: precedes any of these four in a test's own text
)

// mostHeard is how many bytes are kept from the end of a test's output.
const mostHeard = 256 << 10

// A listener forwards the output of tests that run with -v, and keeps a copy for each test.
type listener struct {
	to          io.Writer
	marksErrors bool

	mu   sync.Mutex
	test string // the test that the current output belongs to
	said map[string][]byte
}

// Start begins to capture the log of t, and of all tests after it, if they run with -v.
// If it cannot, [Output] says why.
func Start(t testing.TB) {
	if tt, ok := t.(*testing.T); ok && testing.Verbose() {
		listen(reflect.ValueOf(tt).Elem())
	}
}

// listen returns the listener of a testing.T, and installs one if there is none. Each round of
// -count and -cpu has a printer of its own, and so needs its own listener.
func listen(t reflect.Value) (*listener, error) {
	release, ok := releases[releaseOf(goVersion)]
	if !ok {
		return nil, fmt.Errorf("with -v or -json, this version of dist captures them under %s only, not under %s; upgrade dist, or run plain go test",
			strings.Join(slices.Sorted(maps.Keys(releases)), " and "), goVersion)
	}
	root := t.FieldByName("common")
	for root.Kind() == reflect.Struct {
		parent := root.FieldByName("parent")
		if parent.Kind() != reflect.Pointer || parent.IsNil() {
			break
		}
		root = parent.Elem()
	}
	if root.Kind() != reflect.Struct {
		return nil, errLayout()
	}
	printer := reflect.Indirect(root.FieldByName("chatty"))
	if printer.Kind() != reflect.Struct {
		return nil, errLayout()
	}
	// Package testing compares the writer of the root with that of the printer, so both are replaced.
	mu, ok := place[sync.RWMutex](root, "mu")
	names, ok2 := place[sync.Mutex](printer, "lastNameMu")
	last, ok3 := place[string](printer, "lastName")
	first, ok4 := place[io.Writer](root, "w")
	second, ok5 := place[io.Writer](printer, "w")
	if !ok || !ok2 || !ok3 || !ok4 || !ok5 {
		return nil, errLayout()
	}
	// Package testing holds one of these locks when it prints, and the other when it compares the writers.
	mu.Lock()
	defer mu.Unlock()
	names.Lock()
	defer names.Unlock()
	if *first != *second {
		return nil, errLayout()
	}
	l, ok := (*first).(*listener)
	if !ok {
		l = &listener{to: *first, marksErrors: release.marksErrors, test: *last, said: make(map[string][]byte)}
		replace(first, second, l)
	}
	return l, nil
}

func errLayout() error {
	return fmt.Errorf("package testing of %s does not have the private fields that dist expects; upgrade dist", goVersion)
}

// replace is exempt from the race detector: a subtest that ends compares its parent's writer with the second writer without a
// lock. The two differ both before and after the replacement, so the race is harmless.
//
//go:norace
func replace(first, second *io.Writer, w io.Writer) { *first, *second = w, w }

// place returns a pointer to the named field, if the field has type T.
func place[T any](v reflect.Value, name string) (*T, bool) {
	f := v.FieldByName(name)
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() || !f.CanAddr() {
		return nil, false
	}
	return (*T)(f.Addr().UnsafePointer()), true
}

// Write implements io.Writer.
func (l *listener) Write(b []byte) (int, error) {
	n, err := l.to.Write(b)
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range bytes.Lines(b) {
		line, framing := bytes.CutPrefix(line, []byte{markFraming})
		if rest, ok := bytes.CutPrefix(line, []byte("=== ")); ok {
			// "=== NAME  TestX", and the same with RUN, CONT and PAUSE.
			if words := bytes.Fields(rest); len(words) > 1 {
				l.test = string(words[1])
			}
			continue
		}
		if framing { // "--- FAIL: TestX/sub", which plain -v prints later
			continue
		}
		if l.marksErrors {
			line = unmark(line)
		}
		if said := l.said[l.test]; len(said) > 2*mostHeard {
			l.said[l.test] = append(said[:0], said[len(said)-mostHeard:]...)
		}
		l.said[l.test] = append(l.said[l.test], line...)
	}
	return n, err
}

// FramingOf returns a function for the output of tests that were built with some version of Go.
// It splits a line of -test.v=test2json into the test's own text, without marks, and the line of package testing that follows
// it, if any.
func FramingOf(version string) func(line string) (text, framing string) {
	escapes := releases[releaseOf(version)].marksErrors
	return func(line string) (text, framing string) { return cutFraming(line, escapes) }
}

func cutFraming(line string, escapes bool) (text, framing string) {
	text = line
	for i := 0; i < len(text); i++ {
		if escapes && line[i] == markEscape {
			i++
		} else if line[i] == markFraming && (escapes || isFraming(line[i+1:])) {
			text, framing = line[:i], line[i+1:]
		}
	}
	if escapes {
		text = string(unmark([]byte(text)))
	}
	return text, framing
}

// isFraming reports whether what follows a mark is from package testing. Before Go 1.27, a test's own text can have that byte too.
func isFraming(rest string) bool {
	word, _, _ := strings.Cut(strings.TrimLeft(rest, " "), " ")
	return slices.Contains([]string{"===", "---", "PASS", "FAIL", "FAIL:", "testing:"}, word)
}

// unmark returns a line without the marks around errors, and with its escapes undone.
func unmark(line []byte) []byte {
	marks := []byte{markFraming, markErrorBegin, markErrorEnd, markEscape}
	plain := make([]byte, 0, len(line))
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == markEscape && i+1 < len(line) && slices.Contains(marks, line[i+1]):
			i++
		case c == markErrorBegin, c == markErrorEnd:
			continue
		}
		plain = append(plain, line[i])
	}
	return plain
}

// heard returns the output of a test and its subtests, formatted as package testing prints it without -v, and discards the
// stored copy.
func (l *listener) heard(test string) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := bytes.Clone(l.said[test])
	delete(l.said, test)
	for _, name := range slices.Sorted(maps.Keys(l.said)) {
		if !strings.HasPrefix(name, test+"/") || !scope.Named(name).IsWithin(test) { // a sibling's name may have that prefix too
			continue
		}
		all = append(all, "    --- FAIL: "+name+" ()\n"...)
		for line := range bytes.Lines(l.said[name]) {
			all = append(append(all, "    "...), line...)
		}
		delete(l.said, name)
	}
	return all
}
