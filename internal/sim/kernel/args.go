//go:build linux && (amd64 || arm64)

package kernel

import "unsafe"

// An Arg is an argument of a system call.
type Arg struct {
	Word uintptr
	// Pointer replaces Word if that points into a stack, which may move during the call. So neither an Arg nor anything
	// that is derived from it may be stored in the heap, as a closure that escapes would.
	Pointer unsafe.Pointer
}

// Args are the arguments of one call.
type Args [6]Arg

// int returns an argument of C's type int.
func (a Arg) int() int     { return int(int32(a.Word)) }
func (a Arg) int64() int64 { return int64(a.Word) }

// at returns an argument as a pointer.
func at[T any](a Arg) *T {
	if a.Pointer != nil {
		return (*T)(a.Pointer)
	}
	return *(**T)(unsafe.Pointer(&a.Word))
}

func (a Arg) isNil() bool { return a.Word == 0 && a.Pointer == nil }

// array returns the memory that two arguments describe.
func array[T any](first, length Arg) []T { return unsafe.Slice(at[T](first), length.Word) }

// string copies a string of C.
func (a Arg) string() string {
	first, n := at[byte](a), 0
	for first != nil && *(*byte)(unsafe.Add(unsafe.Pointer(first), n)) != 0 {
		n++
	}
	return string(unsafe.Slice(first, n))
}
