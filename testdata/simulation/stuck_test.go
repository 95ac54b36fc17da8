package simulation

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has goroutines that are stuck for good, and others that only look so.

// A ledger is reachable from a package variable, so only time shows that its locks are deadlocked.
type ledger struct {
	accounts sync.RWMutex
	journal  sync.Mutex
	workers  sync.WaitGroup
}

var theLedger = new(ledger)

func (l *ledger) transfer() {
	l.accounts.Lock()
	defer l.accounts.Unlock()
	time.Sleep(10 * time.Millisecond)
	l.journal.Lock()
	defer l.journal.Unlock()
}

func (l *ledger) audit() {
	l.journal.Lock()
	defer l.journal.Unlock()
	time.Sleep(10 * time.Millisecond)
	l.accounts.RLock()
	defer l.accounts.RUnlock()
}

// askWithTimeout leaves its goroutine with an answer that nobody takes.
func askWithTimeout() {
	answer := make(chan int)
	go func() {
		time.Sleep(20 * time.Millisecond)
		answer <- 1
	}()
	select {
	case <-answer:
	case <-time.After(time.Millisecond):
	}
}

func drain[T any](c <-chan T) {
	for range c {
	}
}

var idle struct {
	jobs chan int
	cond *sync.Cond
}

// withJanitor stops its goroutine when it is collected.
type withJanitor struct{ stop chan int }

// leaveIdle starts goroutines that are all in order.
func leaveIdle() {
	idle.jobs, idle.cond = make(chan int), sync.NewCond(new(sync.Mutex))
	go drain(idle.jobs)
	go func() {
		idle.cond.L.Lock()
		idle.cond.Wait()
	}()
	go func() { select {} }()
	go drain(time.Tick(time.Hour))

	finalized, cleaned := &withJanitor{make(chan int)}, &withJanitor{make(chan int)}
	runtime.SetFinalizer(finalized, func(j *withJanitor) { close(j.stop) })
	runtime.AddCleanup(cleaned, func(stop chan int) { close(stop) }, cleaned.stop)
	go drain(finalized.stop)
	go drain(cleaned.stop)

	server := httptest.NewServer(http.NotFoundHandler())
	conn := must(net.Dial("tcp", server.Listener.Addr().String()))
	for range 2 { // the second waits for the descriptor's lock
		go func() { io.Copy(io.Discard, conn) }()
	}

	var slow sync.Mutex
	for range 2 {
		go func() {
			for {
				slow.Lock()
				time.Sleep(20 * time.Second)
				slow.Unlock()
				time.Sleep(time.Second)
			}
		}()
	}
}

func getStuck(_ context.Context, way string) error {
	switch way {
	case "deadlock":
		go theLedger.transfer()
		go theLedger.audit()
		go drain(time.Tick(time.Millisecond))
	case "held": // which is no cycle, since somebody may yet unlock it
		theLedger.journal.Lock()
		go theLedger.audit()
	case "leak":
		askWithTimeout()
		askWithTimeout()
		ticker := time.NewTicker(time.Millisecond)
		go drain(ticker.C)
		ticker.Stop()
	case "idle":
		leaveIdle()
	case "panic":
		askWithTimeout()
		time.AfterFunc(time.Second, func() { panic("too late") })
	case "unsupported":
		go func() {
			time.Sleep(time.Second)
			os.StartProcess("/bin/true", nil, new(os.ProcAttr))
		}()
	case "throw":
		go func() {
			time.Sleep(time.Second)
			runtime.SetCPUProfileRate(100)
		}()
	case "hang":
		theLedger.workers.Go(theLedger.transfer)
		theLedger.workers.Go(theLedger.audit)
		theLedger.workers.Wait()
	case "unwoken":
		leaveIdle()
		<-idle.jobs
	case "slow":
		drain(time.Tick(time.Minute))
	}
	return nil
}

// getStuckSomewhere uses the process that the variable WHERE names.
func getStuckSomewhere(t testing.TB) {
	way, where := os.Getenv("WAY"), os.Getenv("WHERE")
	n := dist.Require(t).Node(0)
	if where == "test" {
		getStuck(t.Context(), way)
		return
	}
	dist.Do(t.Context(), n, getStuck, way)
	switch where {
	case "node":
		time.Sleep(30 * time.Millisecond)
	case "killed":
		time.Sleep(2 * time.Minute)
		n.Kill()
	}
}

//dist:nodes=1 simulate
func TestStuck(t *testing.T) { getStuckSomewhere(t) }

//dist:nodes=1 simulate
func TestStuckInTrial(t *testing.T) {
	explore.Run(t, func(t *explore.T) { getStuckSomewhere(t) })
}
