package scope

import (
	"reflect"
	"testing"
)

// IsParallel reports whether t.Parallel has been called for a test. Package
// testing does not tell; its field is only read, and not there in a later Go it
// means that this mistake is left to distvet.
func IsParallel(t testing.TB) bool {
	parallel, _ := field(t, "isParallel")
	return parallel
}

// Panics reports whether a test whose cleanups run has come to them by a panic:
// it has not failed yet, and not finished either. In a Go that does not have the
// field such a test leaves its events, and nothing else.
func Panics(t testing.TB) bool {
	finished, known := field(t, "finished")
	return known && !finished
}

// HasParallelSubtests reports whether a subtest of t has called Parallel. Call it only in a cleanup, when those have ended.
func HasParallelSubtests(t testing.TB) bool {
	tt, ok := t.(*testing.T)
	if !ok {
		return false
	}
	subtests := reflect.ValueOf(tt).Elem().FieldByName("sub")
	return subtests.Kind() == reflect.Slice && subtests.Len() > 0
}

// field is a field of a test's, if it has it.
func field(t testing.TB, name string) (value, known bool) {
	if tt, ok := t.(*testing.T); ok {
		if f := reflect.ValueOf(tt).Elem().FieldByName(name); f.IsValid() && f.Kind() == reflect.Bool {
			return f.Bool(), true
		}
	}
	return false, false
}

// Subtests returns the names of all subtests that the test binary has begun, given any of its tests, which may be nil. No test may be
// running. ok is false in a Go whose package testing keeps them elsewhere.
func Subtests(t *testing.T) (names []string, ok bool) {
	v := reflect.ValueOf(t)
	for _, name := range []string{"tstate", "match", "subNames"} {
		if v.Kind() != reflect.Pointer || v.IsNil() {
			return nil, false
		}
		v = v.Elem().FieldByName(name)
	}
	if v.Kind() != reflect.Map {
		return nil, false
	}
	for _, key := range v.MapKeys() {
		names = append(names, key.String())
	}
	return names, true
}

// RunsAlone reports whether neither t nor any of its parents has called Parallel. Package testing does not tell, so it reads the
// fields. It returns false if it cannot find them.
func RunsAlone(t testing.TB) bool {
	v := reflect.ValueOf(t)
	for v.IsValid() && v.Type() != reflect.TypeFor[testing.T]() {
		switch v.Kind() {
		case reflect.Pointer, reflect.Interface:
			v = v.Elem()
		case reflect.Struct: // a wrapper
			v = v.FieldByNameFunc(func(name string) bool { return name == "T" || name == "TB" })
		default:
			return false
		}
	}
	for v.IsValid() {
		isParallel, parent := v.FieldByName("isParallel"), v.FieldByName("parent")
		if isParallel.Kind() != reflect.Bool || parent.Kind() != reflect.Pointer || isParallel.Bool() {
			return false
		}
		if parent.IsNil() {
			return true
		}
		v = parent.Elem()
	}
	return false
}
