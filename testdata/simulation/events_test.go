package simulation

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// useEachKindOfEvent is correct with every seed. What it writes to its connections, and when, depends on the order of its goroutines,
// and so does the fingerprint.
func useEachKindOfEvent(ctx context.Context) error {
	client, server := connectedPair()
	var (
		mu      sync.Mutex
		rw      sync.RWMutex
		wg      sync.WaitGroup
		arrived = sync.NewCond(&mu)
		counter atomic.Int32
		seen    sync.Map
		turns   = make(chan byte)
		present int
	)
	ctx, cancel := context.WithCancel(ctx)
	const workers = 3
	for id := range byte(workers) {
		wg.Add(1)
		go func() {
			defer wg.Done()
			mu.Lock()
			for present++; present < workers; {
				arrived.Wait()
			}
			arrived.Broadcast()
			mu.Unlock()
			rw.RLock()
			before := counter.Load()
			seen.Store(id, before)
			rw.RUnlock()
			rw.Lock()
			must(client.Write([]byte{id, byte(counter.Add(1))}))
			time.Sleep(time.Millisecond)
			rw.Unlock()
			turns <- id
			<-ctx.Done()
		}()
	}
	for range workers {
		select {
		case id := <-turns:
			must(client.Write([]byte{id}))
		case <-time.After(time.Hour):
		}
	}
	select {
	case <-turns:
	default:
		<-time.After(time.Second)
	}
	fakeTicks := make(chan time.Time, 1)
	fakeTicks <- time.Now()
	<-fakeTicks
	cancel()
	wg.Wait()
	close(turns)
	client.Close()
	defer server.Close()
	return assume(len(must(io.ReadAll(server))) == 3*workers)
}
