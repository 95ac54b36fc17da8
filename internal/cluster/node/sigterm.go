package node

import (
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
)

// isNotified reports whether anything in this process has ever called signal.Notify.
func isNotified() bool {
	return slices.ContainsFunc(outline(), func(g stack.Goroutine) bool {
		return strings.HasPrefix(g.Creator.Function, "os/signal.Notify")
	})
}

// wantsSignal reports whether the services may be waiting for SIGTERM. A handler that was installed before the services started
// may be TestMain's, which would exit before they have stopped. In that case the signal is sent only if there is no other way
// to stop them.
func (l *Lease) wantsSignal() bool {
	all := l.started()
	if l.embedding != nil {
		return false
	}
	if len(all) > 0 && all[0].afterNotify {
		return !l.watched.Load() && slices.ContainsFunc(all, (*service).mayReturn)
	}
	return len(all) > 0 && isNotified()
}

// terminate sends SIGTERM to the services, as an init system would to main, and waits up to grace while they
// handle it. It returns a function that reports whether they still do.
//
// The services' context outlives the signal, since a handler often passes it to Shutdown or Flush. Package signal does not
// reveal which goroutines listen for which signal, so a goroutine counts as a handler if it leaves the place where it was
// waiting.
func (l *Lease) terminate(grace time.Duration) (handling func() bool) {
	all, before := l.started(), settledPlaces()
	inBackground := slices.ContainsFunc(all, (*service).hasReturned)
	handling = func() bool {
		now := places()
		for id, p := range now {
			if _, existed := before[id]; !existed {
				id = p.creator
			}
			isService := slices.ContainsFunc(all, func(s *service) bool { return s.goroutine == id })
			if (before[id].waits || isService) && now[id] != before[id] {
				return true
			}
		}
		return false
	}
	settleAfter(raise)
	if l.watched.Load() {
		grace /= 2 // the handler may wait for a worker that waits for the context
	}
	poll(grace, func() bool {
		mainReturned := !inBackground && !slices.ContainsFunc(all, func(s *service) bool { return !s.hasReturned() })
		return mainReturned || !handling()
	})
	return handling
}

// raise delivers SIGTERM to the channels that are registered for it. If there is none, the process survives.
func raise() {
	guard := make(chan os.Signal, 1)
	signal.Notify(guard, syscall.SIGTERM)
	defer signal.Stop(guard) // which returns once all channels have the signal
	self, err := os.FindProcess(os.Getpid())
	if err != nil || self.Signal(syscall.SIGTERM) != nil {
		return
	}
	select {
	case <-guard:
	case <-time.After(realtime.Local(time.Second)): // signal.Reset has removed the guard
	}
}

// A place is where a goroutine is.
type place struct {
	waits   bool   // for a channel or a WaitGroup
	runs    bool   // it is running or runnable
	lines   string // the positions of its frames
	creator string // the ID of the goroutine that has started it
}

// places returns the place of each goroutine, by its ID.
func places() map[string]place {
	all := make(map[string]place)
	for _, g := range stack.Goroutines() {
		all[g.ID] = place{
			waits:   g.HasState("chan receive", "select", "sync.WaitGroup"),
			runs:    isBusy(g) && !g.HasState("syscall"), // package signal always has a goroutine in a system call
			lines:   g.Place(),
			creator: g.Parent,
		}
	}
	return all
}

// settledPlaces returns the place at which each other goroutine was last seen blocked. It waits until each has been seen
// blocked, since a new handler may not have reached its wait yet. On a busy server they are never all blocked at once.
func settledPlaces() (all map[string]place) {
	poll(maxBusy, func() bool {
		now, restless := places(), 0
		for id, p := range now {
			if earlier, ok := all[id]; ok && p.runs {
				now[id] = earlier
			}
			if now[id].runs {
				restless++
			}
		}
		all = now
		return restless <= 1 // the caller
	})
	return all
}
