// Package proctree runs a command, such as go test, whose descendants may have to clean up. They get the signals that this process
// gets, and time to act on them, as if a shell had started the command. Whatever ends this process, they do not outlast it for long.
package proctree

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

const (
	// Grace is how long the processes have to exit after a signal.
	Grace = time.Minute
	// lastGrace is what is left of that after a second signal. GitHub Actions kills a job 2.5 seconds after that one.
	lastGrace = 2 * time.Second
	// EchoTime is how soon a second SIGINT counts as a copy of the first: go tool passes on the Ctrl-C that its child has got too.
	EchoTime = 250 * time.Millisecond
)

// EndSignals returns the signals that ask a command to exit. One that is ignored, as SIGHUP is under nohup, stays so.
func EndSignals() []os.Signal {
	return slices.DeleteFunc([]os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}, signal.Ignored)
}

// A signaled is the cause of a context that a signal has canceled.
type signaled struct{ os.Signal }

func (s signaled) Error() string { return s.String() + " signal received" }

func (signaled) Is(target error) bool { return target == context.Canceled }

// NotifyContext is like signal.NotifyContext for the [EndSignals], but lets [Run] know which of them has come.
func NotifyContext(parent context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, EndSignals()...)
	go func() {
		select {
		case sig := <-signals:
			cancel(signaled{sig})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel(nil)
		signal.Stop(signals)
	}
}

// signalOf returns the signal that has canceled a context. Without one it returns SIGINT, which tests are the likeliest to handle.
func signalOf(ctx context.Context) (_ os.Signal, isReceived bool) {
	if s, ok := errors.AsType[signaled](context.Cause(ctx)); ok {
		return s.Signal, true
	}
	if signal.Ignored(os.Interrupt) { // and so it is by a child
		return syscall.SIGTERM, false
	}
	return os.Interrupt, false
}
