// Package private lets an exported type carry a value that only this module can reach.
//
// Packages such as nemesis need more of a dist.Cluster than its users should see. A struct that
// embeds a [Field] under an unexported alias gains no exported name:
//
//	type injector = private.Field[*fault.Injector]
//	type Cluster struct{ injector }
package private

// A Field holds the value.
type Field[T any] struct{ value T }

// Wrap returns a Field that holds v.
func Wrap[T any](v T) Field[T] { return Field[T]{v} }

func (f Field[T]) unwrap() T { return f.value }

// A Holder is a Field, or a struct that embeds one.
type Holder[T any] interface{ unwrap() T }

// Get returns the value that h holds.
func Get[T any](h Holder[T]) T { return h.unwrap() }

func (f *Field[T]) set(v T) { f.value = v }

// Set stores v in the Field that *h embeds, which another package cannot name.
func Set[T any](h interface{ set(T) }, v T) { h.set(v) }
