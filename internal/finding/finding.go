// Package finding says what a failure of a test means. Whoever raises a failure states that, so a search
// never has to infer it from a message.
package finding

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/wire"
)

// A Kind says what a failure means.
type Kind int

// The kinds, from the one that says least.
const (
	Unknown   Kind = iota + 1 // a check could not decide
	Accident                  // the machine has taken a node away
	Timeout                   // something did not happen in time, which a busy machine may explain
	Unusable                  // the test is mistaken, or the machine lacks something
	Assertion                 // the test's own code has failed it, or has panicked
	Violation                 // a checker or the runtime has seen the system misbehave
)

// A Finding is the meaning of a failure.
type Finding struct {
	Kind Kind
	// Signature is equal for failures that are the same, on whatever node and in whatever run.
	// "" stands for the place that reported the failure.
	Signature string
	// Also has what else the same message reports. It counts if this failure is a known one.
	Also []Finding

	// These are of a Timeout.
	Load     load.State // during the wait; 0 if the raiser has not measured it
	Unserved bool       // no write has ever been acknowledged

	Diagnosis *diagnostics.Diagnosis // that it is about; may be nil
}

// Mark returns an error with the text of err that carries a finding, for Classify. An error that has
// been marked before keeps its finding.
func Mark(err error, k Kind, signature string) error {
	return Finding{Kind: k, Signature: signature}.Mark(err)
}

// Mark is the function Mark for any finding.
func (f Finding) Mark(err error) error {
	if _, ok := errors.AsType[*marked](err); ok {
		return err
	}
	return &marked{err, f}
}

type marked struct {
	error
	finding Finding
}

func (m *marked) Unwrap() error { return m.error }

// Text returns a message that states its meaning. As an argument of Errorf or Fatal, it reads like text
// in any test, and tells a trial what the failure means. Never return it to the test as it is.
func (f Finding) Text(text string) error { return &statement{marked{errors.New(text), f}} }

type statement struct{ marked }

func (s *statement) Unwrap() error { return &s.marked }

// Stated returns the meaning of a failure that dist has raised with these arguments. ok is false for a
// failure of the test's own, whatever errors it quotes.
func Stated(args ...any) (f Finding, ok bool) {
	for _, arg := range args {
		if s, ok := arg.(*statement); ok {
			return s.finding, true
		}
	}
	return f, false
}

// Classify is for a raiser that fails a test with errors of its own. It returns their meaning or, if
// none tells, the kind otherwise.
func Classify(otherwise Kind, args ...any) Finding {
	found := Finding{Kind: otherwise}
	for _, arg := range args {
		err, _ := arg.(error)
		if m, ok := errors.AsType[*marked](err); ok {
			return m.finding
		}
		if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok && d != nil {
			f := Finding{Diagnosis: d}
			f.Kind, f.Signature = diagnosed(d)
			return f
		}
		if p, ok := errors.AsType[*wire.PanicError](err); ok {
			return Finding{Kind: Violation, Signature: "a node panicked: " + Gist(p.Error())}
		}
		if errors.Is(err, fault.ErrIneffective) {
			return Finding{Kind: Unusable}
		}
		if errors.Is(err, context.DeadlineExceeded) {
			found.Kind = Timeout
		}
	}
	return found
}

// Refusal returns the meaning of an error that has left a trial without a cluster.
func Refusal(err error) Finding {
	f := Classify(Unusable, err)
	switch f.Kind {
	case Timeout: // a mistake in the setup, unless other trials have got further
		f.Unserved = true
	case Violation: // no fault has been injected yet
		f.Kind = Unusable
	}
	return f
}

// Said returns the meaning of a failure that a node has reported by dist.T. Its text begins with the place.
func Said(text string) Finding {
	at, _, _ := strings.Cut(text, ": ")
	if !strings.Contains(at, ".go:") {
		at = Gist(text)
	}
	return Finding{Kind: Assertion, Signature: at}
}

// diagnosed returns the meaning of a diagnosis in a cluster that has started.
func diagnosed(d *diagnostics.Diagnosis) (_ Kind, signature string) {
	code := string(d.Code)
	switch {
	case d.Code == diagnostics.NodeAssertion:
		return Violation, "assertion: " + d.Signature
	case blame.Of(d) == blame.Exit, blame.Of(d) == blame.Crash: // even if the code points to the machine
		return Violation, "a node exited: " + cmp.Or(d.Signature, code)
	case slices.Contains(accidents, d.Code):
		return Accident, code
	case strings.HasPrefix(code, "DIST-LIMIT-"), d.Code == diagnostics.DirFull:
		return Unusable, code
	case d.Signature != "": // the code says when the exit was noticed, which varies
		return Violation, "a node exited: " + d.Signature
	case slices.Contains(timeouts, d.Code):
		return Timeout, code
	case slices.Contains(violations, d.Code):
		return Violation, code
	}
	return Unusable, code
}

var (
	// accidents are neither the system's fault nor likely to hit the next trial.
	accidents = []diagnostics.Code{
		diagnostics.AddrInUse, diagnostics.ExecBusy, diagnostics.NodeOutOfMemory, diagnostics.NodePodGone, diagnostics.NodeContainerGone,
	}
	timeouts = []diagnostics.Code{
		diagnostics.NodeHandshakeTimeout, diagnostics.NodeHung, diagnostics.NodeNotListening, diagnostics.ProgramNotReady, diagnostics.ProgramUnhealthy,
		diagnostics.ProgramStop, diagnostics.TimeDeadline, diagnostics.TimeStart, diagnostics.TimeCanceled,
	}
	violations = []diagnostics.Code{
		diagnostics.NodePanic, diagnostics.NodeRace, diagnostics.NodeExit, diagnostics.NodeExitEarly, diagnostics.NodeExitUnnoticed, diagnostics.NodeSignal, diagnostics.NodeServe,
	}
)

var word = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\s,:;=(){}\[\]'"]+`) })

// gistWords is the length of a gist.
const gistWords = 16

// Gist returns the words of a message that are the same each time: those without digits and slashes.
// Times, nodes, process ids, addresses and paths all have one or the other.
func Gist(message string) string {
	line, _, _ := strings.Cut(message, "\n")
	words := slices.DeleteFunc(word().FindAllString(line, -1), func(w string) bool {
		return strings.ContainsFunc(w, func(r rune) bool { return r == '/' || r == '\\' || unicode.IsDigit(r) })
	})
	return strings.Join(words[:min(len(words), gistWords)], " ")
}
