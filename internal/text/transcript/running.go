package transcript

import (
	"slices"
	"sync"
	"time"
)

// Running follows which tests go test has begun and not ended. Its zero value is ready, and it is safe for concurrent use.
type Running struct {
	mu    sync.Mutex
	tests []Event // with which each has begun or continued, the earliest first
}

func (r *Running) add(e Event) {
	if r == nil || !slices.Contains([]string{"run", "cont", "pause", "pass", "fail", "skip"}, e.Action) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tests = slices.DeleteFunc(r.tests, func(old Event) bool { return old.Package == e.Package && (old.Test == e.Test || e.Test == "") })
	if e.Action == "run" || e.Action == "cont" {
		e.Time = time.Now() // a cached result has no times
		r.tests = append(r.tests, e)
	}
}

// Longest returns the test that has been running for the longest time, and that time. The name is "" if none is running.
func (r *Running) Longest() (pkg, name string, elapsed time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.tests) == 0 {
		return "", "", 0
	}
	first := r.tests[0]
	return first.Package, first.Test, time.Since(first.Time)
}
