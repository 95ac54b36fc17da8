package main

import "sync"

// A memo computes the value of each key once, while other callers for that key wait. After an error, the next caller tries
// again.
type memo[K comparable, V any] struct{ entries sync.Map }

func (m *memo[K, V]) get(key K, compute func() (V, error)) (V, error) {
	type entry struct {
		sync.Mutex
		value V
		known bool
	}
	stored, _ := m.entries.LoadOrStore(key, new(entry))
	e := stored.(*entry)
	e.Lock()
	defer e.Unlock()
	var err error
	if !e.known {
		e.value, err = compute()
		e.known = err == nil
	}
	return e.value, err
}
