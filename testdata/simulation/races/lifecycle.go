package races

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// addInGoroutine lets the worker add its job to a WaitGroup, so Wait can return before the job has begun.
func addInGoroutine(fixed bool) error {
	var active sync.WaitGroup
	var written atomic.Int64
	var flushed int64
	jobs := make(chan int64)
	work := func() {
		size := <-jobs
		if !fixed {
			active.Add(1)
		}
		defer active.Done()
		written.Add(size)
	}
	submitAndFlush := func() {
		if fixed {
			active.Add(1)
		}
		go work()
		jobs <- 512
		active.Wait()
		flushed = written.Load()
	}
	if err := concurrently(submitAndFlush); err != nil {
		return err
	}
	return expect("bytes flushed", flushed, 512)
}

// childOvertakesParent marks a job as running after the go statement, when the job may already have finished.
func childOvertakesParent(fixed bool) error {
	var mu sync.Mutex
	state := "new"
	setState := func(next string) {
		mu.Lock()
		defer mu.Unlock()
		state = next
	}
	done := make(chan struct{})
	job := func() {
		setState("finished")
		close(done)
	}
	startAndWait := func() {
		if fixed {
			setState("running")
			go job()
		} else {
			go job()
			setState("running")
		}
		<-done
	}
	if err := concurrently(startAndWait); err != nil {
		return err
	}
	return expect("state", state, "finished")
}

// timerStop reuses a connection just as its idle timeout expires, and ignores that Stop has come too late.
func timerStop(fixed bool) error {
	const idleTimeout = time.Millisecond
	var mu sync.Mutex
	closed := false
	reused := false
	settled := make(chan struct{}) // closed once the timer has been stopped, or its function has run
	timer := time.AfterFunc(idleTimeout, func() {
		mu.Lock()
		defer mu.Unlock()
		closed = true
		close(settled)
	})
	requests := make(chan time.Time)
	request := func() { requests <- <-time.After(idleTimeout) }
	serve := func() {
		<-requests
		mu.Lock()
		defer mu.Unlock()
		if closed {
			return
		}
		if timer.Stop() {
			close(settled)
		} else if fixed {
			return
		}
		reused = true
	}
	if err := concurrently(request, serve, func() { <-settled }); err != nil {
		return err
	}
	if reused && closed {
		return errors.New("the idle timer has closed a connection that is in use")
	}
	return nil
}
