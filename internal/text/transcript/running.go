package transcript

import (
	"slices"
	"sync"
	"time"
)

// Running follows which tests have begun and not ended. Its zero value is ready, and it is safe for concurrent use.
type Running struct {
	mu    sync.Mutex
	tests []*runningTest // the earliest first
}

type runningTest struct {
	pkg, name string
	began     time.Time
}

// Begin adds a run of a test, which lasts until end is called. A test can have several at once.
func (r *Running) Begin(pkg, name string) (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	own := &runningTest{pkg, name, time.Now()}
	r.tests = append(r.tests, own)
	return func() { r.remove(func(t *runningTest) bool { return t == own }) }
}

func (r *Running) remove(hasEnded func(*runningTest) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tests = slices.DeleteFunc(r.tests, hasEnded)
}

// add follows an event of go test. A nil Running ignores it.
func (r *Running) add(e Event) {
	if r == nil {
		return
	}
	switch e.Action {
	case "run", "cont":
		r.Begin(e.Package, e.Test)
	case "pause", "pass", "fail", "skip":
		r.remove(func(t *runningTest) bool { return t.pkg == e.Package && (t.name == e.Test || e.Test == "") })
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
	return first.pkg, first.name, time.Since(first.began)
}
