package wire

import (
	"fmt"
	"hash/fnv"
	"io"
	"reflect"
	"slices"
)

// This file recognizes an error that nobody has registered. The side that fails cannot know which errors the other side will
// compare with, so it describes every error in its chain.

// An identity describes one error, so that another process can tell whether a target of errors.Is is that error. It holds hashes,
// because each error of a chain repeats the text of the next.
type identity struct {
	Value  uint64 `cbor:"1,keyasint"` // of its type, its text, and its value apart from pointers
	Places uint64 `cbor:"2,keyasint"` // of where its pointers point to; it is meaningful only within one Layout
	Layout uint64 `cbor:"3,keyasint"` // of the executable
}

// matches reports whether two identities may be those of one error. Two errors with the same type and text differ only in their
// addresses, which mean nothing if a node runs another build, such as an instrumented one.
func (id identity) matches(other identity) bool {
	return id.Value == other.Value && (id.Layout != other.Layout || id.Places == other.Places)
}

// appendIdentities appends the identities of err and of all that it wraps.
func appendIdentities(list []identity, err error) []identity {
	if remote, ok := err.(*RemoteError); ok && remote != nil { // this process passes it on
		list = append(list, remote.chain...)
	}
	if id, ok := identityOf(err); ok {
		list = append(list, id)
	}
	switch e := err.(type) {
	case interface{ Unwrap() error }:
		return appendIdentities(list, e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, err := range e.Unwrap() {
			list = appendIdentities(list, err)
		}
	}
	return list
}

// identityOf returns the identity of err itself. An error has none if == cannot compare it, if its Error method panics, or if it
// crosses by name, which is exact. ErrClosed has none either, because callers take it for the state of their own Conn.
func identityOf(err error) (id identity, ok bool) {
	defer func() { recover() }()
	if err == nil || !reflect.ValueOf(err).Comparable() || err == ErrClosed || crossesByName(err) {
		return identity{}, false
	}
	value, places := fnv.New64a(), fnv.New64a()
	writeValue(value, places, reflect.ValueOf(&err).Elem())
	io.WriteString(value, err.Error())
	return identity{value.Sum64(), places.Sum64(), layout}, true
}

// crossesByName reports whether err, which must be comparable, is portable or was given to Carry.
func crossesByName(err error) bool {
	carried.RLock()
	defer carried.RUnlock()
	return slices.Contains(portable, err) || slices.Contains(carried.errs, err)
}

// writeValue writes what == compares in v: its pointers to places, and all else to value.
func writeValue(value, places io.Writer, v reflect.Value) {
	switch v.Kind() {
	case reflect.Interface:
		if !v.IsNil() {
			named := v.Elem().Type()
			if named.Kind() == reflect.Pointer {
				named = named.Elem()
			}
			fmt.Fprint(value, named.PkgPath(), " ", v.Elem().Type())
			writeValue(value, places, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			writeValue(value, places, v.Field(i))
		}
	case reflect.Array:
		for i := range v.Len() {
			writeValue(value, places, v.Index(i))
		}
	case reflect.Pointer, reflect.Chan, reflect.UnsafePointer:
		fmt.Fprint(value, v.IsNil())
		if !v.IsNil() && isStatic(v.Pointer()) {
			fmt.Fprint(places, offset(v))
		}
	default:
		fmt.Fprintf(value, "%#v", v)
	}
	io.WriteString(value, ",")
	io.WriteString(places, ",")
}

var (
	// origin is in the executable's data, where the compiler also puts a package's errors.New("…"). The distance between two such
	// values is the same in each process, even if the executable is position-independent.
	origin = "origin"

	// heapOrigin is near the values that packages allocate while they are initialized, as with fmt.Errorf.
	heapOrigin = reflect.New(reflect.TypeFor[int]()).Pointer()

	// layout differs between executables whose data is laid out differently. The data lies between the code and the variables that
	// begin as zero, so any addition to it moves origin away from one of those.
	layout = uint64(offset(reflect.ValueOf(Greet)))<<32 ^ uint64(offset(reflect.ValueOf(&carried)))
)

// offset returns the address that v holds, relative to origin.
func offset(v reflect.Value) uintptr { return v.Pointer() - reflect.ValueOf(&origin).Pointer() }

// isStatic reports whether an address is in the executable, and not on the heap, where addresses vary from process to process.
// The runtime does not export the bounds of either, but they are far apart.
func isStatic(address uintptr) bool {
	distance := func(to uintptr) uintptr { return max(address, to) - min(address, to) }
	return distance(reflect.ValueOf(&origin).Pointer()) < distance(heapOrigin)
}
