package wire

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/distkit/dist/internal/cluster/wire/protobuf"
)

// CBOR rather than JSON or gob: byte slices cross as they are, struct{} and nil
// cross at all, a message needs no stream state, and map keys keep their type.
var (
	encoder = must(cbor.EncOptions{
		Time:          cbor.TimeRFC3339Nano,
		TimeTag:       cbor.EncTagRequired,
		TextMarshaler: cbor.TextMarshalerTextString,
	}.EncMode())
	decoder = must(cbor.DecOptions{
		MaxArrayElements: 1<<31 - 1,
		MaxMapPairs:      1<<31 - 1,
		MaxNestedLevels:  1 << 12,
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		TextUnmarshaler:  cbor.TextUnmarshalerTextString,
		UTF8:             cbor.UTF8DecodeInvalid, // a key of a database is a string, and may be any bytes
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // fixed options: cannot happen
	}
	return v
}

// Marshal encodes a value. A []byte or string goes as it is, not copied; a nil
// []byte arrives as an empty one.
func Marshal[T any](v T) ([]byte, error) {
	switch v := any(v).(type) {
	case []byte:
		return v, nil
	case string:
		return []byte(v), nil
	}
	t := reflect.TypeFor[T]()
	if recurs(t) && deeper(reflect.ValueOf(v), maxLevels) {
		return nil, tooDeep(t)
	}
	if routeOf(t) != asCBOR {
		var w walker
		if err := w.write(reflect.ValueOf(v)); err != nil {
			return nil, err
		}
		return w.b, nil
	}
	return encoder.Marshal(v)
}

func tooDeep(t reflect.Type) error {
	return fmt.Errorf("%v contains itself, or is more than %d levels deep: leave out what leads back, such as a pointer to a parent", t, maxLevels)
}

// IsRaw reports whether Marshal has values of a type go as they are.
func IsRaw[T any]() bool {
	switch any((*T)(nil)).(type) {
	case *[]byte, *string:
		return true
	}
	return false
}

// maxLevels is more than Unmarshal takes. Package cbor goes on with a value that
// contains itself until the stack is full, which ends the process and all of its
// tests.
const maxLevels = 1 << 16

// deeper reports whether there are more levels than that in a value.
func deeper(v reflect.Value, levels int) bool {
	if !recurs(v.Type()) {
		return false // nor is there reason to look at its elements
	}
	if levels == 0 {
		return true
	}
	switch v.Kind() {
	case reflect.Pointer:
		return !v.IsNil() && deeper(v.Elem(), levels-1)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if deeper(v.Index(i), levels-1) {
				return true
			}
		}
	case reflect.Map:
		for i := v.MapRange(); i.Next(); {
			if deeper(i.Value(), levels-1) || deeper(i.Key(), levels-1) {
				return true
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if deeper(v.Field(i), levels-1) {
				return true
			}
		}
	}
	return false
}

var recursive sync.Map // reflect.Type → bool

// recurs reports whether a type has one in it, or is one, that has itself in it.
func recurs(t reflect.Type) bool {
	if yes, ok := recursive.Load(t); ok {
		return yes.(bool)
	}
	around := make(map[reflect.Type]bool) // false: it has been left again
	var walk func(t reflect.Type) bool
	walk = func(t reflect.Type) bool {
		if inside, seen := around[t]; seen {
			return inside
		}
		if encodesItself(t) || isMessage(t) { // package protobuf checks its own
			return false
		}
		around[t] = true
		defer func() { around[t] = false }()
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array:
			return walk(t.Elem())
		case reflect.Map:
			return walk(t.Key()) || walk(t.Elem())
		case reflect.Struct:
			for f := range t.Fields() {
				if walk(f.Type) {
					return true
				}
			}
		}
		return false
	}
	yes := walk(t)
	recursive.Store(t, yes)
	return yes
}

// Unmarshal decodes what Marshal made of the same type. It may keep b.
func Unmarshal[T any](b []byte) (T, error) {
	var v T
	switch p := any(&v).(type) {
	case *[]byte:
		*p = b
		return v, nil
	case *string:
		*p = string(b)
		return v, nil
	}
	if routeOf(reflect.TypeFor[T]()) != asCBOR {
		w := walker{b: b}
		err := w.read(reflect.ValueOf(&v).Elem())
		return v, err
	}
	err := decoder.Unmarshal(b, &v)
	return v, err
}

var checked sync.Map // reflect.Type → error or nil

// CheckType says why values of a type cannot cross, or would lose something on
// the way; nil if they arrive as they left.
func CheckType(t reflect.Type) error {
	if err, ok := checked.Load(t); ok {
		err, _ := err.(error)
		return err
	}
	err := checkType(t, nil, make(map[reflect.Type]bool))
	checked.Store(t, err)
	return err
}

var (
	binaryMarshaler   = reflect.TypeFor[encoding.BinaryMarshaler]()
	binaryUnmarshaler = reflect.TypeFor[encoding.BinaryUnmarshaler]()
	textMarshaler     = reflect.TypeFor[encoding.TextMarshaler]()
	textUnmarshaler   = reflect.TypeFor[encoding.TextUnmarshaler]()
	cborMarshaler     = reflect.TypeFor[cbor.Marshaler]()
	cborUnmarshaler   = reflect.TypeFor[cbor.Unmarshaler]()
	timeType          = reflect.TypeFor[time.Time]()
	bigIntType        = reflect.TypeFor[big.Int]()
)

func checkType(t reflect.Type, path []string, seen map[reflect.Type]bool) error {
	if seen[t] {
		return nil
	}
	seen[t] = true
	fail := func(why string) error {
		where := ""
		if len(path) > 0 {
			where = " (at " + strings.Join(path, ".") + ")"
		}
		if protobuf.Resembles(t) {
			where += ": " + protobuf.Remedy
		}
		return fmt.Errorf("%v %s%s", t, why, where)
	}
	if t == timeType || t == bigIntType || isMessage(t) {
		return nil
	}
	if form := writesOnly(t); form != "" {
		return fail("has Marshal" + form + " and no Unmarshal" + form + ", and would arrive as that method's output")
	}
	if method, ok := marshals(t); ok {
		if lost := besides(t, method); lost != "" {
			return fail("has its " + method.Name + " from an embedded field, which leaves out the field " + lost)
		}
		return nil
	}
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		return fail("cannot cross between processes")
	case reflect.Interface:
		return fail("is an interface: its concrete type would be lost")
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return checkType(t.Elem(), path, seen)
	case reflect.Map:
		if err := checkType(t.Key(), append(path, "key"), seen); err != nil {
			return err
		}
		return checkType(t.Elem(), path, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Name == "_" {
				continue
			}
			at := append(path[:len(path):len(path)], f.Name)
			if !f.IsExported() && !embedsFields(f) {
				return fail("has the unexported field " + f.Name + ", which would be lost")
			}
			key, _ := KeyOf(f.Tag, f.Name)
			if key == LeftOut {
				return fail("has the field " + f.Name + " tagged \"-\", which would be lost")
			}
			if err := checkType(f.Type, at, seen); err != nil {
				return err
			}
		}
		if lost, why := hidden(t); lost != "" {
			return fail("has the field " + lost + ", which would be lost: " + why)
		}
	}
	return nil
}

// A Key is what a struct's field has on the wire for a name.
type Key struct {
	Name   string
	Number bool // the name is one, and crosses as one
}

// LeftOut is the key of fields that do not cross.
var LeftOut = Key{}

// KeyOf reads a field's tag, as package cbor does. Without a name in it an embedded
// struct crosses as the fields that it has.
func KeyOf(tag reflect.StructTag, field string) (key Key, named bool) {
	value := tag.Get("cbor")
	if value == "" {
		value = tag.Get("json")
	}
	if value == "-" {
		return LeftOut, true
	}
	options := strings.Split(value, ",")
	key.Name, named = options[0], options[0] != ""
	if !named {
		key.Name = field
	}
	if slices.Contains(options[1:], "keyasint") {
		key.Number = true
		if n, err := strconv.Atoi(key.Name); err == nil {
			key.Name = strconv.Itoa(n) // "+1" is 1
		}
	}
	return key, named
}

// hidden returns the path of a field that does not cross with the others of a
// struct, and why; "" if there is none. With two of one name package cbor, like
// encoding/json, takes the outer one or neither.
func hidden(t reflect.Type) (lost, why string) {
	paths := make(map[Key]string)
	var around []reflect.Type
	var walk func(t reflect.Type, path string)
	walk = func(t reflect.Type, path string) {
		around = append(around, t)
		for f := range t.Fields() {
			inner := f.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			key, named := KeyOf(f.Tag, f.Name)
			at := path + f.Name
			switch {
			case lost != "" || f.Name == "_":
			case !f.Anonymous || named || inner.Kind() != reflect.Struct || isMessage(inner):
				if other, ok := paths[key]; ok {
					lost, why = at, fmt.Sprintf("%s has the name %q, too", other, key.Name)
				}
				paths[key] = at
			case slices.Contains(around, inner):
				lost, why = at, fmt.Sprintf("%v is embedded in itself", inner)
			case encodesItself(inner):
				lost, why = at, fmt.Sprintf("%v is embedded, and its marshal method is used only if it is a named field", inner)
			default:
				walk(inner, at+".")
			}
		}
		around = around[:len(around)-1]
	}
	walk(t, "")
	return lost, why
}

func encodesItself(t reflect.Type) bool {
	_, ok := marshals(t)
	return ok || t == timeType || t == bigIntType
}

// writesOnly returns the form in which values of t encode themselves, if they do not
// decode themselves from it: a password may write itself as stars. "" if there is
// none.
func writesOnly(t reflect.Type) string {
	p := reflect.PointerTo(t)
	for _, form := range []struct {
		name        string
		write, read reflect.Type
	}{{"CBOR", cborMarshaler, cborUnmarshaler}, {"Binary", binaryMarshaler, binaryUnmarshaler}, {"Text", textMarshaler, textUnmarshaler}} {
		if p.Implements(form.write) { // the first is what package cbor takes
			if p.Implements(form.read) {
				return ""
			}
			return form.name
		}
	}
	return ""
}

// marshals reports whether values of t encode and decode themselves, and by what
// method.
func marshals(t reflect.Type) (by reflect.Method, ok bool) {
	p := reflect.PointerTo(t)
	// By constant names: the linker would keep all methods of all types otherwise.
	switch {
	case p.Implements(cborMarshaler) && p.Implements(cborUnmarshaler):
		if by, ok = t.MethodByName("MarshalCBOR"); !ok {
			by, ok = p.MethodByName("MarshalCBOR")
		}
	case p.Implements(binaryMarshaler) && p.Implements(binaryUnmarshaler):
		if by, ok = t.MethodByName("MarshalBinary"); !ok {
			by, ok = p.MethodByName("MarshalBinary")
		}
	case p.Implements(textMarshaler) && p.Implements(textUnmarshaler):
		if by, ok = t.MethodByName("MarshalText"); !ok {
			by, ok = p.MethodByName("MarshalText")
		}
	}
	return by, ok
}

// besides returns a field of a struct that is beside the embedded one whose method
// encodes it; "" if there is none. It would be lost without a word.
func besides(t reflect.Type, method reflect.Method) string {
	if t.Kind() != reflect.Struct {
		return ""
	}
	var lost, embedded string
	for f := range t.Fields() {
		switch {
		case embedded == "" && f.Anonymous && hasMethod(f.Type, method.Name):
			embedded = f.Name
		case lost == "" && f.Name != "_":
			lost = f.Name
		}
	}
	if embedded == "" || lost == "" {
		return ""
	}
	// The method may be of the struct itself. What the compiler makes of an embedded
	// field's has no file, or is that method where it has been inlined.
	f := runtime.FuncForPC(method.Func.Pointer())
	if file, _ := f.FileLine(f.Entry()); file != "<autogenerated>" {
		return ""
	}
	return lost
}

func hasMethod(t reflect.Type, name string) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	by, ok := marshals(t)
	return ok && by.Name == name
}
