// Package misuse recognizes wrong uses of dist's API, so that searches and sweeps do not blame the system for them.
//
// An error is recognized by a tag in its text, because often only text arrives: through %v, an assertion library, a
// response of the service, or a node's log. A panic is recognized by its stack, so its value stays as documented.
package misuse

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
)

const (
	tag        = " (misuse of dist)"
	codePrefix = "[DIST-USE-" // diagnoses of misuse need no tag
)

// In reports whether a text quotes an error that [Mark] has returned, or a diagnosis of misuse.
func In(text string) bool { return strings.Contains(text, tag) || strings.Contains(text, codePrefix) }

// Mark wraps err, and tags its text as a misuse.
func Mark(err error) error {
	if In(err.Error()) {
		return err
	}
	return fmt.Errorf("%w%s", err, tag)
}

// Errorf is fmt.Errorf for a misuse.
func Errorf(format string, args ...any) error { return Mark(fmt.Errorf(format, args...)) }

// Panic panics with v because of a misuse.
func Panic(v any) { panic(v) }

const panicFunction stack.Symbol = "misuse.Panic"

// Raised reports whether [Panic] has raised a panic. calls begins at the site of the panic.
func Raised(calls []stack.Frame) bool { return len(calls) > 0 && calls[0].Is(panicFunction) }

// The packages that tests call.
const (
	distPackage     stack.Symbol = "dist"
	explorePackage  stack.Symbol = "explore"
	historyPackage  stack.Symbol = "history"
	nemesisPackage  stack.Symbol = "nemesis"
	workloadPackage stack.Symbol = "workload"
)

var api = []stack.Symbol{distPackage, explorePackage, historyPackage, nemesisPackage, workloadPackage}

// Recovered returns a marked error if the panic with the value v is a misuse, and otherwise nil. That includes a
// runtime error in the API itself, as for a nil *dist.Node. Call it from the deferred function that has recovered v.
func Recovered(v any) error {
	if v == nil {
		return nil
	}
	var calls []stack.Frame // from the site of the first panic on
	for _, f := range stack.Callers() {
		if f.IsPanic() {
			calls = nil
		} else if !f.IsRuntime() {
			calls = append(calls, f)
		}
	}
	switch {
	case Raised(calls):
		return Errorf("%v", v)
	case len(calls) > 0 && slices.ContainsFunc(api, calls[0].Within):
		return Errorf("%s got a nil or invalid argument or receiver: %v", stack.ShortName(calls[0].Function), v)
	}
	return nil
}

// WithPlace adds to err the position of the user's innermost call on this goroutine, if there is one.
func WithPlace(err error) error {
	callers := stack.OfUser(stack.Callers())
	if len(callers) == 0 {
		return err
	}
	return fmt.Errorf("%s: %w", callers[0].Place(), err)
}
