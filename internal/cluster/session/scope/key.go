package scope

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"
)

// A Key lets a package keep its own value in each scope. The zero Key is ready for use, and must not be copied.
type Key[T any] struct{ _ byte } // zero-size variables may share an address

// Get returns the value in s, or the zero value.
func (k *Key[T]) Get(s *Scope) T {
	v, _ := k.lookup(s)
	return v
}

func (k *Key[T]) lookup(s *Scope) (T, bool) {
	registry.Lock()
	defer registry.Unlock()
	v, ok := s.holder().values[k].(T)
	return v, ok
}

// Inherited returns the value in s, or else in its nearest parent that has one. An isolated scope
// inherits nothing.
func (k *Key[T]) Inherited(s *Scope) T {
	for at := range s.lineage() {
		if v, ok := k.lookup(at); ok || at.Isolated {
			return v
		}
	}
	var zero T
	return zero
}

// All returns the values in all scopes, sorted by the names of the scopes.
func (k *Key[T]) All() (values []T) {
	registry.Lock()
	defer registry.Unlock()
	for _, name := range slices.Sorted(maps.Keys(registry.byName)) {
		if v, ok := registry.byName[name].values[k].(T); ok {
			values = append(values, v)
		}
	}
	return values
}

// Set stores v in s.
func (k *Key[T]) Set(s *Scope, v T) {
	registry.Lock()
	defer registry.Unlock()
	s.set(k, v)
}

// Default returns the value in s. If there is none, it stores v first.
func (k *Key[T]) Default(s *Scope, v T) T {
	registry.Lock()
	defer registry.Unlock()
	if old, ok := s.holder().values[k].(T); ok {
		return old
	}
	s.set(k, v)
	return v
}

// Delete removes the value from s.
func (k *Key[T]) Delete(s *Scope) {
	registry.Lock()
	defer registry.Unlock()
	s = s.holder()
	if delete(s.values, k); len(s.values) == 0 && s.trial == nil {
		delete(registry.byName, s.Name)
	}
}

// holder returns the scope that stores the values of s. The registry is locked.
func (s *Scope) holder() *Scope {
	if known := registry.byName[s.Name]; known != nil && s.trial == nil {
		return known
	}
	return s
}

func (s *Scope) set(key, value any) {
	if s = s.holder(); s.values == nil {
		s.values = make(map[any]any)
	}
	if s.values[key] = value; s.trial == nil {
		registry.byName[s.Name] = s
	}
}

// A Counter numbers the calls of a function within each run of a test. The zero Counter is ready for use.
type Counter struct{ key Key[*atomic.Int32] }

// Next returns the number of this call, from 1.
func (c *Counter) Next(t testing.TB) int {
	s := Of(t)
	n := c.key.Default(s, new(atomic.Int32)).Add(1)
	if n == 1 {
		t.Cleanup(func() { c.key.Delete(s) })
	}
	return int(n)
}
