package fault

import (
	"fmt"
	"sync"
)

// A relay passes log lines to the goroutine that called Concurrently, until over is closed.
type relay struct {
	lines chan string
	over  chan struct{}
}

// Concurrently calls f with the index of each of the named nodes, all at once. The calling goroutine
// logs the ops on those nodes meanwhile, so that the lines are attributed to the test's call.
func (in *Injector) Concurrently(nodes []string, f func(i int)) {
	in.log.T.Helper()
	r := &relay{make(chan string), make(chan struct{})}
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			in.relays.Store(node, r)
			defer in.relays.CompareAndDelete(node, r)
			f(i)
		})
	}
	go func() {
		wg.Wait()
		close(r.over)
	}()
	for {
		select {
		case line := <-r.lines:
			in.log.Logf("%s", line)
		case <-r.over:
			return
		}
	}
}

// Logf adds a line about a node, or any other subject of an op, to the test's log.
func (in *Injector) Logf(subject, format string, args ...any) {
	in.log.T.Helper()
	line := "dist: " + fmt.Sprintf(format, args...)
	if r, ok := in.relays.Load(subject); ok {
		select {
		case r.(*relay).lines <- line:
			return
		case <-r.(*relay).over:
		}
	}
	in.log.Logf("%s", line)
}
