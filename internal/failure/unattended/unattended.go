// Package unattended marks calls whose errors the test never sees, such as the calls of a history's
// clients. Such an error does not excuse a node's crash, and a panic in such a call must be
// reported.
package unattended

import (
	"context"
	"sync"

	"github.com/distkit/dist/internal/failure/stack"
)

// A Reporter receives the error of a function that panicked on a node. It must be safe for concurrent use.
type Reporter func(error)

type key struct{}

var goroutines sync.Map // goroutine id → Reporter

// Do runs f. Calls are unattended if they use f's context. Since a closure may well use the test's
// context instead, so are all calls by this goroutine and by those that it starts directly.
func Do(ctx context.Context, r Reporter, f func(context.Context)) {
	id := stack.ID()
	goroutines.Store(id, r)
	defer goroutines.Delete(id)
	f(With(ctx, r))
}

// With returns a context whose calls are unattended. Unlike Do, it marks no other calls.
func With(ctx context.Context, r Reporter) context.Context { return context.WithValue(ctx, key{}, r) }

// Of returns the Reporter of a call by this goroutine, or nil if the test gets the call's error.
// It may cost a stack trace, so ask only after a failure.
func Of(ctx context.Context) Reporter {
	if r, ok := ctx.Value(key{}).(Reporter); ok {
		return r
	}
	self := stack.Self()
	for _, g := range []string{self.ID, self.Parent} {
		if r, ok := goroutines.Load(g); ok {
			return r.(Reporter)
		}
	}
	return nil
}

type routineKey struct{}

// Routine returns a context for calls that dist repeats in the background. They are left out of the recording, which they would flood.
func Routine(ctx context.Context) context.Context { return context.WithValue(ctx, routineKey{}, true) }

// IsRoutine reports whether a context comes from [Routine].
func IsRoutine(ctx context.Context) bool { return ctx.Value(routineKey{}) != nil }
