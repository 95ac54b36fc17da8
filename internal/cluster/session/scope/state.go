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

// field is a field of a test's, if it has it.
func field(t testing.TB, name string) (value, known bool) {
	if tt, ok := t.(*testing.T); ok {
		if f := reflect.ValueOf(tt).Elem().FieldByName(name); f.IsValid() && f.Kind() == reflect.Bool {
			return f.Bool(), true
		}
	}
	return false, false
}
