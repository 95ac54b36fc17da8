// Package protect turns a panic or a t.Fatal in a function that the test supplied into an error.
package protect

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
)

// ErrExited is the error of [Go] for a function that has called runtime.Goexit.
var ErrExited = errors.New("exited its goroutine, as t.Fatal does: it has to return")

// Go calls the test's code on a goroutine of its own. The result is an error if it does not return normally.
func Go(name string, f func()) <-chan error {
	result := make(chan error, 1)
	go catch.Call(f, func(o catch.Outcome) {
		if o.Panic != nil {
			result <- Panicked(name, o.Panic, "")
		} else if o.Goexit {
			result <- fmt.Errorf("%s %w", name, ErrExited)
		}
		close(result)
	})
	return result
}

// Panicked returns the error for a panic in the test's code. Call it from the after function of [catch.Call], while the panic's
// frames are on the stack. If such calls have worked before, the code has probably received a wrong answer, and a search must
// keep the failure: evidence then gives that reason. If evidence is "", the panic counts as a mistake in the test.
func Panicked(who string, v any, evidence string) error {
	if err := misuse.Recovered(v); err != nil {
		return fmt.Errorf("%s panicked: %w", who, misuse.WithPlace(err))
	}
	what := who + " panicked in " + panicSite()
	if evidence == "" {
		return fmt.Errorf("%s: %v\n%s", what, v, debug.Stack())
	}
	f := finding.Finding{Kind: finding.Assertion, Identity: finding.Crash(who+" panicked", fmt.Sprintf("%v\n%s", v, debug.Stack()))}
	f.Released = what
	return f.Mark(fmt.Errorf("%s: %v\n%s, so the system may have given a wrong answer\n%s", what, v, evidence, debug.Stack()))
}

// panicSite returns the function and the line that have raised the panic that is being recovered.
func panicSite() string {
	var site stack.Frame
	raised := false
	for _, site = range stack.Callers() {
		if raised = raised || site.IsPanic(); raised && !site.IsRuntime() {
			break
		}
	}
	return fmt.Sprintf("%s (%s)", stack.ShortName(site.Function), site.Place())
}
