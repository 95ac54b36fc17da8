package simulation

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Each node has its own copy of these, although all have the same addresses.
var (
	settingsOnce sync.Once
	settings     map[string]int
	tallyMu      sync.Mutex
	tally        int
	published    atomic.Pointer[int]
	arrivals     atomic.Int32
	unguarded    int
)

func useOwnVariables(context.Context) error {
	unguarded++
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() {
			time.Sleep(time.Duration(i) * time.Millisecond)
			if last := published.Swap(new(i)); last != nil {
				_ = *last
			}
			arrivals.Add(1)
			settingsOnce.Do(func() { settings = map[string]int{"step": 1} })
			step := settings["step"]
			tallyMu.Lock()
			defer tallyMu.Unlock()
			tally += step
		})
	}
	wg.Wait()
	return assume(tally == 4 && arrivals.Load() == 4 && unguarded == 1)
}

func countWithoutLock(context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { unguarded++ })
	wg.Go(func() { unguarded-- })
	wg.Wait()
	return nil
}
