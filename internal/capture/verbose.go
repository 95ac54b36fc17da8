package capture

import (
	"bytes"
	"io"
	"maps"
	"os"
	"reflect"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// With -v package testing prints at once what tests say, and keeps nothing. So dist listens: it puts
// a writer of its own in the place of os.Stdout in package testing, which hands everything on and
// keeps the last of it. That place has no API. It is only taken in the release of Go that this was
// tested with, and if it is what it was then. Elsewhere the words of tests stay on the terminal.
const listensTo = "go1.26"

// mostHeard is how much of a test's output is kept, in bytes: the last.
const mostHeard = 256 << 10

// A listener hands on the output of tests that run with -v, and keeps it by test.
type listener struct {
	to io.Writer

	mu   sync.Mutex
	test string // whose output it is
	said map[string][]byte
}

// theListener is nil if nobody listens.
var theListener struct {
	once sync.Once
	*listener
}

// Start begins to listen, the first time, if t runs with -v.
func Start(t testing.TB) {
	tt, ok := t.(*testing.T)
	if !ok || !testing.Verbose() || !strings.HasPrefix(goruntime.Version(), listensTo) {
		return
	}
	theListener.once.Do(func() {
		l := &listener{to: os.Stdout, test: tt.Name(), said: make(map[string][]byte)}
		if l.take(tt) {
			theListener.listener = l
		}
	})
}

// take puts l where package testing writes to: in the printer that all tests share, and in the
// parent of all tests, which are compared.
func (l *listener) take(t *testing.T) bool {
	root := reflect.ValueOf(t).Elem().FieldByName("common")
	for root.IsValid() {
		parent := root.FieldByName("parent")
		if !parent.IsValid() || parent.Kind() != reflect.Pointer || parent.IsNil() {
			break
		}
		root = parent.Elem()
	}
	if !root.IsValid() {
		return false
	}
	printer := root.FieldByName("chatty")
	if !printer.IsValid() || printer.Kind() != reflect.Pointer || printer.IsNil() {
		return false
	}
	printer = printer.Elem()
	mu, ok := place[sync.RWMutex](root, "mu")
	names, ok2 := place[sync.Mutex](printer, "lastNameMu")
	first, ok3 := place[io.Writer](root, "w")
	second, ok4 := place[io.Writer](printer, "w")
	if !ok || !ok2 || !ok3 || !ok4 {
		return false
	}
	// Who prints has one of these, and who compares the other.
	mu.Lock()
	defer mu.Unlock()
	names.Lock()
	defer names.Unlock()
	if *first != l.to || *second != l.to {
		return false
	}
	replace(first, second, l)
	return true
}

// replace is not looked at by the race detector: a subtest that ends compares its parent's writer with
// the second without a lock. These differ before and after.
//
//go:norace
func replace(first, second *io.Writer, w io.Writer) { *first, *second = w, w }

// place is where a field is, if it has this type.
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
		mark := bytes.TrimPrefix(line, []byte{0x16}) // go test -json has it before marks
		if rest, ok := bytes.CutPrefix(mark, []byte("=== ")); ok {
			// "=== NAME  TestX", and the same with RUN, CONT and PAUSE.
			if words := bytes.Fields(rest); len(words) > 1 {
				l.test = string(words[1])
			}
			continue
		}
		if said := l.said[l.test]; len(said) > 2*mostHeard {
			l.said[l.test] = append(said[:0], said[len(said)-mostHeard:]...)
		}
		l.said[l.test] = append(l.said[l.test], line...)
	}
	return n, err
}

// heard returns what a test and its subtests have said, in the form in which package testing prints
// it without -v, and forgets it.
func heard(test string) []byte {
	l := theListener.listener
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	all := bytes.Clone(l.said[test])
	delete(l.said, test)
	for _, name := range slices.Sorted(maps.Keys(l.said)) {
		if !strings.HasPrefix(name, test+"/") {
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
