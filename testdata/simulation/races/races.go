// Package races has small programs with the usual concurrency bugs of Go, each with its fix.
// They measure how many such bugs a simulated search finds, and check that it does not accuse correct code.
//
// Each bug is a true race: most schedules pass, and nothing widens its window. Each fix is correct under every schedule.
package races

import (
	"errors"
	"fmt"
	"time"
)

// A Program is a scenario with one bug.
type Program struct {
	Name string
	// Run plays the scenario once, with the bug or with its fix. It returns an error for a wrong result, a panic or a deadlock.
	Run func(fixed bool) error
}

// All lists the programs.
var All = []Program{
	{"lock-order", lockOrder},
	{"recursive-read-lock", recursiveReadLock},
	{"send-under-lock", sendUnderLock},
	{"lost-signal", lostSignal},
	{"wait-without-loop", waitWithoutLoop},

	{"lost-notification", lostNotification},
	{"send-after-close", sendAfterClose},
	{"double-close", doubleClose},
	{"stop-or-work", stopOrWork},
	{"cancel-or-result", cancelOrResult},

	{"lost-update", lostUpdate},
	{"atomic-load-then-store", atomicLoadThenStore},
	{"map-load-then-store", mapLoadThenStore},
	{"double-checked-init", doubleCheckedInit},
	{"use-after-put", useAfterPut},

	{"add-in-goroutine", addInGoroutine},
	{"child-overtakes-parent", childOvertakesParent},
	{"timer-stop", timerStop},

	{"interleaved-writes", interleavedWrites},
	{"stat-then-create", statThenCreate},
}

// concurrently runs each task in a goroutine, and waits for them. It returns early if one panics, or if they deadlock.
func concurrently(tasks ...func()) error {
	panics := make(chan any, len(tasks))
	for _, task := range tasks {
		go func() {
			defer func() { panics <- recover() }()
			task()
		}()
	}
	timeout := time.After(time.Minute)
	for range tasks {
		select {
		case value := <-panics:
			if value != nil {
				return fmt.Errorf("panic: %v", value)
			}
		case <-timeout:
			return errors.New("deadlock: a goroutine is still blocked after a minute")
		}
	}
	return nil
}

func expect[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return nil
}
