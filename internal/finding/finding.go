// Package finding says what a failure of a test means, so that a search never has to parse messages.
package finding

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/wire"
)

// A Kind says what a failure means.
type Kind int

const (
	Unknown   Kind = iota + 1 // nothing could be decided
	Timeout                   // something did not happen in time, which a busy machine may explain
	Assertion                 // the test's own code has failed it, or has panicked
	Unusable                  // the test is mistaken, or the machine lacks something
	Violation                 // a checker or the runtime has seen the system misbehave
)

// Outranks reports whether a failure of kind k explains a trial better than an earlier one of another
// kind. The first failure usually causes the others. But a crash is found last, after the timeouts and
// errors that it has caused.
func (k Kind) Outranks(earlier Kind) bool {
	return k > earlier && (k == Violation || earlier <= Unknown)
}

// A Finding is the meaning of a failure.
type Finding struct {
	Kind Kind
	// Signature is equal for failures that are the same, on whatever node and in whatever run.
	// "" stands for the file and line that reported the failure.
	Signature string
}

// Mark returns an error with the text of err that carries a finding. Passed as an argument to Errorf or
// Fatal, it reads like err in any test, and tells a trial what the failure means. An error that has been
// marked before keeps its finding.
func Mark(err error, k Kind, signature string) error {
	if _, ok := errors.AsType[*marked](err); ok {
		return err
	}
	return &marked{err, Finding{k, signature}}
}

// Text is Mark for a message.
func (f Finding) Text(text string) error { return &marked{errors.New(text), f} }

type marked struct {
	error
	finding Finding
}

func (m *marked) Unwrap() error { return m.error }

// Classify returns the meaning of a failure by the errors among the arguments of its message. If none
// tells, it is of the kind otherwise.
func Classify(otherwise Kind, args ...any) Finding {
	found := Finding{Kind: otherwise}
	for _, arg := range args {
		err, _ := arg.(error)
		if m, ok := errors.AsType[*marked](err); ok {
			return m.finding
		}
		if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok && d != nil {
			return diagnosed(d)
		}
		if p, ok := errors.AsType[*wire.PanicError](err); ok {
			return Finding{Violation, "a node panicked: " + gist(p.Error())}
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
	if f.Kind != Unknown {
		f.Kind = Unusable // no fault has been injected yet
	}
	return f
}

// Said returns the meaning of a failure that a node has reported by dist.T. Its text begins with the place.
func Said(text string) Finding {
	at, _, _ := strings.Cut(text, ": ")
	if !strings.Contains(at, ".go:") {
		at = gist(text)
	}
	return Finding{Assertion, at}
}

// diagnosed returns the meaning of a diagnosis in a cluster that has started.
func diagnosed(d *diagnostics.Diagnosis) Finding {
	code := string(d.Code)
	switch {
	case slices.Contains(accidents, d.Code):
		return Finding{Unknown, code}
	case strings.HasPrefix(code, "DIST-LIMIT-"), d.Code == diagnostics.DirFull:
		return Finding{Unusable, code}
	case d.Signature != "": // the code says when the exit was noticed, which varies
		return Finding{Violation, "a node exited: " + d.Signature}
	case slices.Contains(timeouts, d.Code):
		return Finding{Timeout, code}
	case slices.Contains(violations, d.Code):
		return Finding{Violation, code}
	}
	return Finding{Unusable, code}
}

var (
	// accidents are neither the system's fault nor likely to hit the next trial.
	accidents = []diagnostics.Code{
		diagnostics.AddrInUse, diagnostics.ExecBusy, diagnostics.NodeOutOfMemory, diagnostics.NodePodGone, diagnostics.NodeContainerGone,
	}
	timeouts = []diagnostics.Code{
		diagnostics.NodeHandshakeTimeout, diagnostics.NodeHung, diagnostics.ProgramNotReady, diagnostics.ProgramUnhealthy,
		diagnostics.ProgramStop, diagnostics.TimeDeadline, diagnostics.TimeStart, diagnostics.TimeCanceled,
	}
	violations = []diagnostics.Code{
		diagnostics.NodePanic, diagnostics.NodeRace, diagnostics.NodeExit, diagnostics.NodeExitEarly, diagnostics.NodeExitUnnoticed, diagnostics.NodeSignal,
	}
)

var word = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\s,:;=(){}\[\]'"]+`) })

// gistWords is the length of a gist.
const gistWords = 16

// gist returns the words of a message that are the same each time: those without digits and slashes.
// Times, nodes, process ids, addresses and paths all have one or the other.
func gist(message string) string {
	line, _, _ := strings.Cut(message, "\n")
	words := slices.DeleteFunc(word().FindAllString(line, -1), func(w string) bool {
		return strings.ContainsFunc(w, func(r rune) bool { return r == '/' || r == '\\' || unicode.IsDigit(r) })
	})
	return strings.Join(words[:min(len(words), gistWords)], " ")
}
