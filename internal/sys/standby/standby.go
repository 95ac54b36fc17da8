// Package standby stops dist's goroutines in the test process while no test has a cluster, so that a test that
// checks for goroutine leaks finds only its own.
//
// Anything that outlives a lease, such as an idle cluster, waits for its files and channels through this package.
// Ordinarily, each wait is a goroutine. In standby these goroutines exit, and a timer polls in their place. No
// event is missed, but an event may be noticed up to maxPoll later.
package standby

import (
	"errors"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	linger  = 10 * time.Millisecond // before standby begins: one distributed test often follows another
	minPoll = time.Millisecond      // the interval doubles while nothing happens
	maxPoll = 100 * time.Millisecond
)

// A waiter is one wait, with or without a goroutine.
type waiter struct {
	wait      func() (done bool) // blocks until it is done, or interrupted
	interrupt func()
	reset     func()      // undoes interrupt
	ready     func() bool // reports whether wait has something to do
	then      func()      // called when wait is done
	parked    bool        // it has no goroutine
}

var (
	mu      sync.Mutex
	waiters = make(map[*waiter]bool)
	timer   *time.Timer // nil until Enable
	managed any         // the engine that was passed to Enable
	holds   int
	active  time.Time     // when there was last a reason to stay awake
	poll    time.Duration // the present interval; 0 unless in standby
)

// Enable lets this process enter standby whenever it has no Hold. The caller is responsible for the Holds that the nodes of its
// engine need.
func Enable(engine any) {
	mu.Lock()
	defer mu.Unlock()
	managed = engine
	if timer == nil {
		active, timer = time.Now(), time.AfterFunc(linger, tick)
	}
}

// Hold ends standby, and prevents it until the matching Release.
func Hold() {
	mu.Lock()
	defer mu.Unlock()
	holds++
	wake()
}

// Release undoes one Hold.
func Release() {
	mu.Lock()
	defer mu.Unlock()
	holds--
	wake()
}

// HoldFor is like Hold, for as long as an engine has nodes. It does nothing for the engine that was passed to Enable. A test that
// uses package manager directly has its own engine.
func HoldFor(engine any) (release func()) {
	mu.Lock()
	exempt := engine == managed
	mu.Unlock()
	if exempt {
		return func() {}
	}
	Hold()
	return Release
}

// Idle reports whether this process is in standby, or is about to be.
func Idle() bool {
	mu.Lock()
	defer mu.Unlock()
	return timer != nil && holds == 0
}

// Read calls read on another goroutine, and then calls then with its error. Standby interrupts read through setDeadline. read
// must then return an error that wraps [os.ErrDeadlineExceeded], and is called again when file is readable or closed. If file is
// nil, read is called again only when standby ends.
func Read(file syscall.Conn, setDeadline func(time.Time) error, read func() error, then func(error)) {
	var err error
	start(&waiter{
		wait: func() bool {
			err = read()
			return !errors.Is(err, os.ErrDeadlineExceeded)
		},
		interrupt: func() { setDeadline(time.Unix(1, 0)) },
		reset:     func() { setDeadline(time.Time{}) },
		ready:     func() bool { return file != nil && readable(file) },
		then:      func() { then(err) },
	})
}

// When calls then on another goroutine as soon as any of the channels in events is closed. It takes at most four channels.
func When(then func(), events ...<-chan struct{}) {
	var c [4]<-chan struct{} // reflect.Select would slow down each start of a node
	if copy(c[:], events) < len(events) {
		panic("standby.When: too many channels")
	}
	interrupted := make(chan struct{}, 1)
	start(&waiter{
		wait: func() bool {
			select {
			case <-c[0]:
			case <-c[1]:
			case <-c[2]:
			case <-c[3]:
			case <-interrupted:
				return false
			}
			return true
		},
		interrupt: func() {
			select {
			case interrupted <- struct{}{}:
			default:
			}
		},
		reset: func() {}, // a stale token costs one more round
		ready: func() bool { return slices.ContainsFunc(c[:], closed) },
		then:  then,
	})
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func start(w *waiter) {
	mu.Lock()
	defer mu.Unlock()
	wake()
	waiters[w] = true
	go w.run()
}

func (w *waiter) run() {
	for !w.wait() {
		if w.park() {
			return
		}
	}
	mu.Lock()
	delete(waiters, w)
	w.reset() // an interrupt may have come too late
	mu.Unlock()
	w.then()
}

// park is called after an interrupt, and reports whether the goroutine has to exit.
func (w *waiter) park() bool {
	mu.Lock()
	defer mu.Unlock()
	w.reset()
	w.parked = poll > 0
	return w.parked
}

// wake gives each waiter its goroutine back, for linger at least. mu is held.
func wake() {
	if poll > 0 {
		poll = 0
		for w := range waiters {
			if w.parked {
				w.parked = false
				go w.run()
			}
		}
	}
	if timer != nil && holds == 0 {
		active = time.Now()
		timer.Reset(linger)
	}
}

// tick begins standby, and polls.
func tick() {
	mu.Lock()
	defer mu.Unlock()
	if holds > 0 || time.Since(active) < linger { // wake was called in the meantime
		return
	}
	for w := range waiters {
		if !w.parked {
			w.interrupt() // each time: its owner may have moved the deadline
		} else if w.ready() {
			wake()
			return
		}
	}
	poll = min(max(2*poll, minPoll), maxPoll)
	if len(waiters) > 0 {
		timer.Reset(poll)
	}
}
