package node

import (
	"bytes"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/clock/realtime"
	"github.com/distkit/dist/internal/stack"
)

// terminate sends SIGTERM to the services, as an init system would to main, and waits up to grace while they
// handle it.
//
// Their context outlives the signal, since a handler often passes it to Shutdown or Flush. Package signal
// does not say who listens for what, so a handler is recognized by leaving the place where it has waited.
func (l *Lease) terminate(grace time.Duration) {
	all := l.started()
	if len(all) == 0 || !bytes.Contains(stack.All(), []byte("\ncreated by os/signal.Notify")) {
		return
	}
	running := slices.DeleteFunc(slices.Clone(all), (*service).hasReturned)
	before := places()
	settleAfter(raise)
	if l.watched.Load() {
		grace /= 2 // the handler may wait for a worker that waits for the context
	}
	poll(grace, func() bool {
		if len(running) > 0 && !slices.ContainsFunc(running, func(s *service) bool { return !s.hasReturned() }) {
			return true
		}
		for id, now := range places() {
			if was := before[id]; was.waits && now != was {
				return false
			}
		}
		return true
	})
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
	waits bool   // for a channel or a WaitGroup
	lines string // the files and lines of its stack
}

// places returns the place of each goroutine, by its ID.
func places() map[string]place {
	all := make(map[string]place)
	for trace := range strings.SplitSeq(string(stack.All()), "\n\n") {
		var lines strings.Builder
		for line := range strings.SplitSeq(trace, "\n") {
			if strings.HasPrefix(line, "\t") {
				lines.WriteString(line)
			}
		}
		all[idOf(trace)] = place{hasState(trace, "chan receive", "select", "sync.WaitGroup"), lines.String()}
	}
	return all
}
