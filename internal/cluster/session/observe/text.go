package observe

import (
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/distkit/dist/internal/text/clip"
)

// This file turns a state into text. Package fmt would print nested pointers as addresses, which say nothing and always change, and
// would not call the String methods of unexported fields.

const (
	maxField = 500 // bytes
	maxDepth = 8
)

// describe returns a line for each field of a struct, "Term=2", and one line for anything else.
func describe(state any) string {
	v := reflect.ValueOf(state)
	if _, ok := ownText(v); !ok {
		if s := reflect.Indirect(v); s.Kind() == reflect.Struct && s.NumField() > 0 {
			return strings.Join(flatFieldsOf(s, ""), "\n")
		}
	}
	return textOf(v, 0)
}

// ownText returns the text of a value that has a method for that. A dist.Node has Name.
func ownText(v reflect.Value) (text string, ok bool) {
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return "nil", true
	}
	switch x := v.Interface().(type) {
	case error, fmt.Stringer:
		return fmt.Sprint(x), true
	case interface{ Name() string }:
		return x.Name(), v.Kind() == reflect.Pointer
	case []byte:
		if !utf8.Valid(x) {
			return fmt.Sprintf("%x", x), true
		}
		return strconv.Quote(string(x)), true
	}
	return "", false
}

func textOf(v reflect.Value, depth int) string {
	text, ok := ownText(v)
	switch {
	case ok:
	case depth == maxDepth:
		return "…"
	case v.Kind() == reflect.Pointer, v.Kind() == reflect.Interface:
		return textOf(v.Elem(), depth+1)
	case v.Kind() == reflect.Struct:
		text = "{" + strings.Join(fieldsOf(v, depth), " ") + "}"
	case v.Kind() == reflect.Map:
		var entries []string
		for key, value := range v.Seq2() {
			entries = append(entries, textOf(key, depth+1)+"="+textOf(value, depth+1))
		}
		slices.Sort(entries)
		text = "{" + strings.Join(entries, " ") + "}"
	case v.Kind() == reflect.Slice, v.Kind() == reflect.Array:
		var elements []string
		for i := range min(v.Len(), maxField) {
			elements = append(elements, textOf(v.Index(i), depth+1))
		}
		text = "[" + strings.Join(elements, " ") + "]"
	default:
		text = fmt.Sprint(v)
	}
	if text == "" || strings.Contains(text, "\n") {
		text = strconv.Quote(text)
	}
	return clip.Bytes(text, maxField)
}

// fields yields the fields of a struct, as if all were exported.
func fields(v reflect.Value) iter.Seq2[reflect.StructField, reflect.Value] {
	return func(yield func(reflect.StructField, reflect.Value) bool) {
		copied := reflect.New(v.Type()).Elem()
		copied.Set(v)
		for field, f := range copied.Fields() {
			if !yield(field, reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()) {
				return
			}
		}
	}
}

func fieldsOf(v reflect.Value, depth int) (texts []string) {
	for field, value := range fields(v) {
		texts = append(texts, field.Name+"="+textOf(value, depth+1))
	}
	return texts
}

// flatFieldsOf is like fieldsOf, but lists the fields of nested structs too: "Log.Last=7". A pointer stays one field, since the report
// needs the same fields in each state.
func flatFieldsOf(v reflect.Value, prefix string) (texts []string) {
	for field, value := range fields(v) {
		_, hasText := ownText(value)
		switch {
		case hasText || value.Kind() != reflect.Struct || value.NumField() == 0:
			texts = append(texts, prefix+field.Name+"="+textOf(value, 1))
		case field.Anonymous:
			texts = append(texts, flatFieldsOf(value, prefix)...)
		default:
			texts = append(texts, flatFieldsOf(value, prefix+field.Name+".")...)
		}
	}
	return texts
}
