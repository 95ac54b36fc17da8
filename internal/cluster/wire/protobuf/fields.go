package protobuf

import (
	"iter"
	"reflect"
	"sync"
)

// A layout describes the fields of a message's struct, without the internal state of protobuf's runtime.
type layout struct {
	fields     []field
	extensions []int // the fields in which an extendable message of the current API keeps extensions, known and unknown
}

type field struct {
	index int
	name  string // "" for a oneof
}

var layouts sync.Map // reflect.Type → *layout

func layoutOf(t reflect.Type) *layout {
	if l, ok := layouts.Load(t); ok {
		return l.(*layout)
	}
	l := new(layout)
	_, extendable := t.FieldByName("extensionFields")
	for f := range t.Fields() {
		if name := fieldName(f); name != "" || isOneof(f) {
			l.fields = append(l.fields, field{f.Index[0], name})
		} else if extendable && (f.Name == "extensionFields" || f.Name == "unknownFields") {
			l.extensions = append(l.extensions, f.Index[0])
		}
	}
	layouts.Store(t, l)
	return l
}

// Fields yields the fields of a message that are set, by their names in the .proto file, for display. With the opaque API the
// fields are unexported, and Fields misses those that are not decoded yet.
func Fields(m reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for _, f := range layoutOf(m.Type()).fields {
			name, v := f.name, m.Field(f.index)
			if list := reflect.Indirect(v); v.IsZero() || list.Kind() == reflect.Slice && list.Len() == 0 {
				continue
			}
			if name == "" { // it points to a struct with one field
				if v = reflect.Indirect(v.Elem()); !v.IsValid() {
					continue
				}
				name, v = fieldName(v.Type().Field(0)), v.Field(0)
			}
			if !yield(name, v) {
				return
			}
		}
	}
}
