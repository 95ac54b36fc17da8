package inputs

import (
	"bufio"
	"io"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
)

// This file gets at the hook through which package os tells package testing of each file and variable that it looks at. There
// is no API for that; see src/testing/internal/testdeps/deps.go.

// observe calls f before each such operation of this process: "getenv", "stat", "open" or "chdir". Calls do not overlap, and f
// must not use these operations itself. observe reports whether that works with this m and this release of Go.
func observe(m any, f func(op, name string)) bool {
	const maxDepth = 8 // wrappers may have cycles
	deps := findDeps(reflect.ValueOf(m), maxDepth)
	if deps == nil {
		return false
	}
	p := &logParser{emit: f}
	p.buffer = bufio.NewWriter(p)
	p.buffer.Write(make([]byte, p.buffer.Size())) // full, so that the log's header causes a flush
	deps.StartTestLog(p.buffer)
	os.Getenv(probe)
	return p.works.Load()
}

// probe is the variable that observe looks up to test the hook.
const probe = "_DIST_PROBE"

type testDeps interface{ StartTestLog(io.Writer) }

// findDeps returns the private field deps of the testing.M that v is or contains; nil if there is none.
func findDeps(v reflect.Value, depth int) testDeps {
	switch {
	case !v.IsValid() || depth == 0:
	case v.Type() == reflect.TypeFor[testing.M]():
		if field := v.FieldByName("deps"); field.CanAddr() {
			deps, _ := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface().(testDeps)
			return deps
		}
	case v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface:
		return findDeps(v.Elem(), depth-1)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if deps := findDeps(v.Field(i), depth-1); deps != nil {
				return deps
			}
		}
	}
	return nil
}

// A logParser receives the test log, whose lines are written in four pieces: the operation, a space, the name and a newline.
type logParser struct {
	emit   func(op, name string)
	buffer *bufio.Writer // nil once it has been shrunk
	pieces []string      // of the current line
	works  atomic.Bool
}

func (p *logParser) Write(b []byte) (int, error) {
	if p.buffer == nil {
		return p.WriteString(string(b))
	}
	// A killed node would lose what is buffered. StartTestLog adopts our bufio.Writer only at the default size, so it is
	// shrunk here, under the log's lock. From now on, it holds back only the last newline.
	*p.buffer = *bufio.NewWriterSize(p, 1)
	p.buffer = nil
	return len(b), nil
}

func (p *logParser) WriteString(s string) (int, error) {
	p.pieces = append(p.pieces, s)
	switch {
	case strings.HasSuffix(s, "\n"):
		p.pieces = p.pieces[:0]
	case len(p.pieces) != 3:
	case p.pieces[0] == "getenv" && s == probe:
		p.works.Store(true)
	default:
		p.emit(p.pieces[0], s)
	}
	return len(s), nil
}
