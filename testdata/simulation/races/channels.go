package races

import (
	"context"
	"sync"
	"sync/atomic"
)

// lostNotification wakes a worker with a non-blocking send, which is dropped if the worker is only about to receive.
func lostNotification(fixed bool) error {
	var pending atomic.Bool
	wake := make(chan struct{})
	if fixed {
		wake = make(chan struct{}, 1)
	}
	work := func() {
		for !pending.Load() {
			<-wake
		}
	}
	submit := func() {
		pending.Store(true)
		select {
		case wake <- struct{}{}:
		default:
		}
	}
	return concurrently(work, submit)
}

// sendAfterClose is a check-then-act bug: it checks under a lock that the queue is open, and sends after unlocking.
func sendAfterClose(fixed bool) error {
	var mu sync.Mutex
	closed := false
	queue := make(chan string, 1)
	submit := func() {
		mu.Lock()
		open := !closed
		if fixed {
			defer mu.Unlock()
		} else {
			mu.Unlock()
		}
		if open {
			queue <- "job"
		}
	}
	shutDown := func() {
		mu.Lock()
		defer mu.Unlock()
		closed = true
		close(queue)
	}
	return concurrently(submit, shutDown)
}

// doubleClose guards a close with a select, which two callers can both pass.
func doubleClose(fixed bool) error {
	done := make(chan struct{})
	stop := func() {
		select {
		case <-done:
		default:
			close(done)
		}
	}
	if fixed {
		stop = sync.OnceFunc(stop)
	}
	return concurrently(stop, stop)
}

// stopOrWork expects a worker to finish its queue before it stops, but select picks any case that is ready.
func stopOrWork(fixed bool) error {
	jobs := make(chan int, 1)
	stop := make(chan struct{})
	written := 0
	work := func() {
		for {
			select {
			case size := <-jobs:
				written += size
			case <-stop:
				for fixed && len(jobs) > 0 {
					written += <-jobs
				}
				return
			}
		}
	}
	submitAndStop := func() {
		jobs <- 512
		close(stop)
	}
	if err := concurrently(submitAndStop, work); err != nil {
		return err
	}
	return expect("bytes written", written, 512)
}

// cancelOrResult leaks a pool's connection, if it is handed to a waiter whose context has just been canceled.
func cancelOrResult(fixed bool) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var mu sync.Mutex
	waiting := true
	idle := 0
	handoff := make(chan struct{}, 1)
	release := func() {
		mu.Lock()
		defer mu.Unlock()
		if waiting {
			waiting = false
			handoff <- struct{}{}
		} else {
			idle++
		}
	}
	borrow := func() {
		select {
		case <-handoff:
			release()
		case <-ctx.Done():
			mu.Lock()
			defer mu.Unlock()
			if fixed && !waiting {
				<-handoff
				idle++
			}
			waiting = false
		}
	}
	if err := concurrently(release, cancel, borrow); err != nil {
		return err
	}
	return expect("idle connections", idle, 1)
}
