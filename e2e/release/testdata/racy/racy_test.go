// Package racy does not mention dist. Only the race detector can fail one of its tests.
package racy

import (
	"sync"
	"testing"
)

func twice(f func()) {
	var wg sync.WaitGroup
	wg.Go(f)
	wg.Go(f)
	wg.Wait()
}

func TestUnlocked(t *testing.T) {
	hits := 0
	twice(func() { hits++ })
	t.Log(hits)
}

func TestLocked(t *testing.T) {
	var mu sync.Mutex
	hits := 0
	twice(func() {
		mu.Lock()
		defer mu.Unlock()
		hits++
	})
	if hits != 2 {
		t.Errorf("%d hits, want 2", hits)
	}
}
