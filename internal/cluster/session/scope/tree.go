package scope

import (
	"cmp"
	"iter"
	"reflect"
	"strings"
	"testing"
)

// This file finds the tests that enclose a test. Names do not tell: a subtest's own name may contain a slash, so
// "TestX/orders/crash" may be a child of "TestX/orders", or its sibling.

// A tree maps the names of a test and of its ancestors to the names of their parents. It does not change.
type tree map[string]string

// treeOf returns what package testing knows about the ancestors of t, or of the test that t embeds.
func treeOf(t testing.TB) tree {
	parents := make(tree)
	child := ""
	for test := embeddedTest(reflect.ValueOf(t), maxWrappers); test.Kind() == reflect.Struct; {
		name, parent := test.FieldByName("name"), test.FieldByName("parent")
		if name.Kind() != reflect.String || parent.Kind() != reflect.Pointer {
			break
		}
		if strings.HasPrefix(child, name.String()+"/") { // the T of synctest.Test has the name of its parent
			parents[child] = name.String()
		}
		child, test = name.String(), parent.Elem()
	}
	return parents
}

// maxWrappers bounds the search for an embedded test, since embedded pointers may form a cycle.
const maxWrappers = 16

// embeddedTest returns the struct that testing.T, B and F have in common, if v is one of those or embeds one. Otherwise it
// returns the zero Value. It reads no other field of a wrapper, since the test's goroutines may be writing to those.
func embeddedTest(v reflect.Value, depth int) reflect.Value {
	v = reflect.Indirect(v)
	switch {
	case depth == 0:
	case v.Kind() == reflect.Interface:
		return embeddedTest(v.Elem(), depth-1)
	case v.Kind() != reflect.Struct:
	case v.Type().PkgPath() == "testing":
		return v.FieldByName("common")
	default:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Anonymous && (isTest(f.Type) || isTest(reflect.PointerTo(f.Type))) {
				return embeddedTest(v.Field(i), depth-1)
			}
		}
	}
	return reflect.Value{}
}

func isTest(t reflect.Type) bool { return t.Implements(reflect.TypeFor[testing.TB]()) }

// lineage yields s, and then the scopes of the tests that enclose it, the innermost first.
func (s *Scope) lineage() iter.Seq[*Scope] {
	return func(yield func(*Scope) bool) {
		for at := s; yield(at) && strings.Contains(at.Name, "/"); {
			registry.Lock()
			// What package testing does not know, such as a trial or a spec, is named after its test and one more element.
			parent := cmp.Or(s.tree[at.Name], at.tree[at.Name], at.Name[:strings.LastIndexByte(at.Name, '/')])
			registry.Unlock()
			at = Named(parent)
		}
	}
}

// Depth returns 1 for a top-level test, 2 for its subtests and trials, and so on.
func (s *Scope) Depth() (depth int) {
	for range s.lineage() {
		depth++
	}
	return depth
}

// IsWithin reports whether s is the named test, or is nested in it.
func (s *Scope) IsWithin(test string) bool {
	for at := range s.lineage() {
		if at.Name == test {
			return true
		}
	}
	return false
}
