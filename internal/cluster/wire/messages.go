package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/fxamacker/cbor/v2"

	"github.com/distkit/dist/internal/cluster/wire/protobuf"
)

// Package cbor has no hook for a type that lacks its methods. So this file walks every part of a value that leads to a protobuf
// message, and leaves all other parts to package cbor.

// Tags that only this package reads.
const (
	tagMessage = 0x64697300 + iota // [preview, wire format]
	tagLength                      // in a preview: how many bytes are left out
)

const cborNull = cborSimple<<5 | 22

// isMessage reports whether values of t are sent in protobuf's wire format.
func isMessage(t reflect.Type) bool { return protobuf.Is(t) && !encodesItself(t) }

// A route is how the values of a type are encoded.
type route int

const (
	asCBOR    route = iota // the type contains no protobuf message
	asMessage              // the type is a message
	byParts                // the type contains messages
)

var routes sync.Map // reflect.Type → route

func routeOf(t reflect.Type) route {
	if r, ok := routes.Load(t); ok {
		return r.(route)
	}
	r := asCBOR
	if isMessage(t) {
		r = asMessage
	} else if hasMessage(t, make(map[reflect.Type]bool)) {
		r = byParts
	}
	routes.Store(t, r)
	return r
}

func hasMessage(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || encodesItself(t) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return hasMessage(t.Elem(), seen)
	case reflect.Map:
		return hasMessage(t.Key(), seen) || hasMessage(t.Elem(), seen)
	case reflect.Struct:
		if protobuf.Is(t) {
			return true
		}
		for _, i := range crossing(t) {
			if hasMessage(t.Field(i).Type, seen) {
				return true
			}
		}
	}
	return false
}

// crossing returns the indexes of a struct's fields that are encoded. CheckType rejects a struct with any other fields, except
// blank ones.
func crossing(t reflect.Type) (fields []int) {
	for f := range t.Fields() {
		if key, _ := KeyOf(f.Tag, f.Name); key != LeftOut && (f.IsExported() || embedsFields(f)) {
			fields = append(fields, f.Index[0])
		}
	}
	return fields
}

// embedsFields reports whether the exported fields of f can be set, even if f is unexported.
func embedsFields(f reflect.StructField) bool {
	return f.Anonymous && f.Type.Kind() == reflect.Struct && !protobuf.Is(f.Type)
}

// A walker writes or reads a value that has messages in it.
type walker struct {
	b       []byte // written so far, or left to read
	preview previewer
}

func (w *walker) write(v reflect.Value) error {
	t := v.Type()
	switch route := routeOf(t); {
	case route == asMessage:
		return w.writeMessage(v)
	case route == asCBOR && v.CanInterface():
		b, err := encoder.Marshal(v.Interface())
		w.b = append(w.b, b...)
		return err
	case t.Kind() != reflect.Struct && t.Kind() != reflect.Array && v.IsNil():
		w.b = append(w.b, cborNull)
		return nil
	}
	var parts []reflect.Value
	switch t.Kind() {
	case reflect.Pointer:
		parts = append(parts, v.Elem())
	case reflect.Slice, reflect.Array:
		w.b = appendHead(w.b, cborArray, uint64(v.Len()))
		for _, element := range v.Seq2() {
			parts = append(parts, element)
		}
	case reflect.Map:
		w.b = appendHead(w.b, cborMap, uint64(v.Len()))
		for key, element := range v.Seq2() {
			parts = append(parts, key, element)
		}
	case reflect.Struct:
		fields := crossing(t)
		w.b = appendHead(w.b, cborMap, uint64(len(fields)))
		for _, i := range fields {
			key, _ := KeyOf(t.Field(i).Tag, t.Field(i).Name)
			parts = append(parts, reflect.ValueOf(key.Name), v.Field(i)) // the name is for Show
		}
	}
	for _, part := range parts {
		if err := w.write(part); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) writeMessage(m reflect.Value) error {
	if !m.CanAddr() {
		copied := reflect.New(m.Type()).Elem()
		copied.Set(m)
		m = copied
	}
	b, err := protobuf.Marshal(m)
	if err != nil {
		return err
	}
	w.b = appendHead(appendHead(w.b, cborTag, tagMessage), cborArray, 2)
	w.b = appendString(w.preview.append(w.b, m), cborBytes, b)
	return nil
}

var errGarbled = errors.New("not a value of this type")

// read sets v, which is zero, to what write has written.
func (w *walker) read(v reflect.Value) (err error) {
	t := v.Type()
	switch route := routeOf(t); {
	case route == asMessage:
		return w.readMessage(v)
	case route == asCBOR && v.CanInterface():
		w.b, err = decoder.UnmarshalFirst(w.b, v.Addr().Interface())
		return err
	case len(w.b) > 0 && w.b[0] == cborNull:
		w.b = w.b[1:]
		return nil
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return w.read(v.Elem())
	}
	n, ok := w.length()
	if !ok {
		return errGarbled
	}
	var part func(i int) error
	switch t.Kind() {
	case reflect.Slice, reflect.Array:
		if t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, n, n))
		}
		ok, part = n == v.Len(), func(i int) error { return w.read(v.Index(i)) }
	case reflect.Map:
		v.Set(reflect.MakeMapWithSize(t, n))
		part = func(int) error {
			key, element := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			err := errors.Join(w.read(key), w.read(element))
			v.SetMapIndex(key, element)
			return err
		}
	case reflect.Struct:
		fields := crossing(t)
		ok, part = n == len(fields), func(i int) error { return errors.Join(w.skip(), w.read(v.Field(fields[i]))) }
	}
	if !ok {
		return errGarbled
	}
	for i := 0; i < n && err == nil; i++ {
		err = part(i)
	}
	return err
}

func (w *walker) readMessage(m reflect.Value) error {
	s := shower{rest: w.b}
	if major, _, tag, _ := s.head(); major != cborTag || tag != tagMessage {
		return errGarbled
	}
	s.head() // of the array
	w.b = s.rest
	if err := w.skip(); err != nil {
		return err
	}
	n, ok := w.length()
	if !ok {
		return errGarbled
	}
	b := w.b[:n:n]
	w.b = w.b[n:]
	if err := protobuf.Unmarshal(b, m); err != nil {
		return fmt.Errorf("unmarshal %v: %w", m.Type(), err)
	}
	return nil
}

// length reads the head of an array, a map or a string, none of which has more elements than bytes.
func (w *walker) length() (int, bool) {
	s := shower{rest: w.b}
	_, _, n, ok := s.head()
	w.b = s.rest
	return int(n), ok && n <= uint64(len(w.b))
}

func (w *walker) skip() (err error) {
	w.b, err = decoder.UnmarshalFirst(w.b, new(cbor.RawMessage))
	return err
}

func appendHead(b []byte, major byte, n uint64) []byte {
	switch {
	case n < 24:
		return append(b, major<<5|byte(n))
	case n < 1<<32:
		return binary.BigEndian.AppendUint32(append(b, major<<5|26), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, major<<5|27), n)
}

func appendString[S string | []byte](b []byte, major byte, s S) []byte {
	return append(appendHead(b, major, uint64(len(s))), s...)
}
