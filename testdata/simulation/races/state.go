package races

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// lostUpdate reads a balance in one critical section, and writes it in another.
func lostUpdate(fixed bool) error {
	var mu sync.Mutex
	balance := 0
	get := func() int {
		mu.Lock()
		defer mu.Unlock()
		return balance
	}
	set := func(amount int) {
		mu.Lock()
		defer mu.Unlock()
		balance = amount
	}
	deposit := func() { set(get() + 10) }
	if fixed {
		deposit = func() {
			mu.Lock()
			defer mu.Unlock()
			balance += 10
		}
	}
	if err := concurrently(deposit, deposit); err != nil {
		return err
	}
	return expect("balance", balance, 20)
}

// atomicLoadThenStore increments a counter with two atomic operations.
func atomicLoadThenStore(fixed bool) error {
	var requests atomic.Int64
	count := func() {
		if fixed {
			requests.Add(1)
			return
		}
		seen := requests.Load()
		requests.Store(seen + 1)
	}
	if err := concurrently(count, count); err != nil {
		return err
	}
	return expect("requests", requests.Load(), 2)
}

// mapLoadThenStore creates a missing counter in a sync.Map, and may replace one that is already in use.
func mapLoadThenStore(fixed bool) error {
	var counters sync.Map
	counter := func(name string) *atomic.Int64 {
		value, ok := counters.Load(name)
		if !ok {
			value = new(atomic.Int64)
			if fixed {
				value, _ = counters.LoadOrStore(name, value)
			} else {
				counters.Store(name, value)
			}
		}
		return value.(*atomic.Int64)
	}
	hit := func() { counter("hits").Add(1) }
	if err := concurrently(hit, hit); err != nil {
		return err
	}
	return expect("hits", counter("hits").Load(), 2)
}

// doubleCheckedInit checks under the read lock, and omits the second check under the write lock.
func doubleCheckedInit(fixed bool) error {
	var mu sync.RWMutex
	clients := 0
	connect := func() {
		mu.RLock()
		connected := clients > 0
		mu.RUnlock()
		if connected {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if fixed && clients > 0 {
			return
		}
		clients++
	}
	if err := concurrently(connect, connect); err != nil {
		return err
	}
	return expect("clients created", clients, 1)
}

// useAfterPut returns the bytes of a buffer that is back in its sync.Pool.
func useAfterPut(fixed bool) error {
	buffers := sync.Pool{New: func() any { return new(bytes.Buffer) }}
	encode := func(message string) []byte {
		buffer := buffers.Get().(*bytes.Buffer)
		defer buffers.Put(buffer)
		buffer.Reset()
		buffer.WriteString(message)
		if fixed {
			return bytes.Clone(buffer.Bytes())
		}
		return buffer.Bytes()
	}
	var mu sync.Mutex
	var lines []string
	log := func(message string) {
		line := encode(message)
		mu.Lock()
		defer mu.Unlock()
		lines = append(lines, string(line))
	}
	if err := concurrently(func() { log("one") }, func() { log("two") }); err != nil {
		return err
	}
	slices.Sort(lines)
	return expect("lines", strings.Join(lines, " "), "one two")
}
