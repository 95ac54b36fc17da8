// Package finding classifies a test's failures, and gives each an identity that distinguishes it from other
// failures. The code that reports a failure states both, so a search rarely has to infer them from the message. The
// exception is errors that survive only as text: [IsNetworkError] and [SaysUnanswered] match phrases such as "EOF",
// and the result can decide whether a failure or an exit is excused.
package finding

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Kind says what a failure means.
type Kind int

// The kinds, from the least conclusive to the most.
const (
	Unknown   Kind = iota + 1 // a check could not decide
	Accident                  // a problem of the machine has taken a node down
	Timeout                   // something did not happen in time, which a busy machine may explain
	Unusable                  // the test is mistaken, or the machine lacks something
	Assertion                 // the test's own code has failed it, or has panicked
	Violation                 // a checker or the runtime has seen the system misbehave
)

// A Finding is the meaning of a failure.
type Finding struct {
	Kind Kind
	// Without a Signature, the failure is treated as a failed check at the place that reports it.
	Identity
	// Also holds the other failures that the same message reports. They matter if this failure is a known failure.
	Also []Finding

	// Unanswered is set if the failure says only that the system did not answer during this span. A crash during the span
	// explains it.
	Unanswered Span
	// ShownAt is when the evidence was complete, on the clock of Now, if that was before it was checked.
	ShownAt time.Duration
	// Quote is set if the test has also received the failure as an error. A later message that contains this text is a repeat.
	Quote string

	// These fields apply to a Timeout.
	Load     load.State // during the wait; 0 if it was not measured
	Unserved bool       // no write has ever been acknowledged
	Refused  bool       // the system kept answering dist's own requests, but with errors

	Diagnosis *diagnostics.Diagnosis // the diagnosis that the failure is about; may be nil
}

// New returns a finding whose identity is only a signature.
func New(k Kind, signature string) Finding {
	return Finding{Kind: k, Identity: Identity{Signature: signature}}
}

// Mark returns an error with the text of err that carries the finding, for Classify. An error that has
// been marked before keeps its finding.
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

// Text returns an error with the given text that carries the finding. As an argument of Errorf or Fatal, it prints as plain
// text in any test, and tells a trial what the failure means. Never return it to the test as it is.
func (f Finding) Text(text string) error { return &statement{marked{errors.New(text), f}} }

type statement struct{ marked }

func (s *statement) Unwrap() error { return &s.marked }

// Stated returns the finding of a failure that dist has raised with these arguments. ok is false for the test's own failures,
// whatever errors they quote.
func Stated(args ...any) (f Finding, ok bool) {
	for _, arg := range args {
		if s, ok := arg.(*statement); ok {
			return s.finding, true
		}
	}
	return f, false
}

// Classify is for code that fails a test with its own errors. It returns the finding of the errors among args or, if none has
// one, a finding of the kind otherwise.
func Classify(otherwise Kind, args ...any) Finding {
	f, identify := classify(otherwise, args)
	if identify != nil {
		f.Identity = identify()
	}
	return f
}

// Triage is Classify for a caller that needs only the Kind or the Diagnosis. It builds no identity, for which
// Classify may have to search the repository and read source files.
func Triage(otherwise Kind, args ...any) Finding {
	f, _ := classify(otherwise, args)
	return f
}

// classify returns the finding, and a function that builds its identity; nil if there is none to build.
func classify(otherwise Kind, args []any) (_ Finding, identify func() Identity) {
	found := Finding{Kind: otherwise}
	for _, arg := range args {
		err, _ := arg.(error)
		if m, ok := errors.AsType[*marked](err); ok {
			return m.finding, nil
		}
		if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok && d != nil {
			kind := kindOf(d)
			return Finding{Kind: kind, Diagnosis: d}, func() Identity { return identifyDiagnosis(d, kind) }
		}
		if err != nil && misuse.In(fmt.Sprint(err)) {
			return Finding{Kind: Unusable}, nil
		}
		if p, ok := errors.AsType[*catch.PanicError](err); ok {
			return Finding{Kind: Violation}, func() Identity { return Crash("a node panicked", p.Value+"\n"+p.Stack) }
		}
		if errors.Is(err, fault.ErrIneffective) {
			return Finding{Kind: Unusable}, nil
		}
		if errors.Is(err, context.DeadlineExceeded) {
			found.Kind = Timeout
		}
	}
	return found, nil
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

// Bypass is the signature of a test whose embedded nodes have got past a fault. Its other failures say nothing about the system.
const Bypass = "a fault was bypassed"

// MisuseOnNode is the signature of a diagnosis for which [IsMisuse] is true.
const MisuseOnNode = "a node misused dist"

// IsMisuse reports whether a node has exited or panicked because its code has misused dist.
func IsMisuse(d *diagnostics.Diagnosis) bool {
	if d.Code == diagnostics.NodePanic && misuse.In(d.Cause) { // in a cleanup
		return true
	}
	o := blame.OriginOf(d)
	return !o.Doubtful && (misuse.Raised(o.Calls) || misuse.In(o.Message))
}

// kindOf returns the meaning of a diagnosis in a cluster that has started.
func kindOf(d *diagnostics.Diagnosis) Kind {
	switch {
	case IsMisuse(d):
		return Unusable
	case blame.Of(d) == blame.Exit, blame.Of(d) == blame.Crash: // even if the code points to the machine
		return Violation
	case slices.Contains(accidents, d.Code):
		return Accident
	case strings.HasPrefix(string(d.Code), "DIST-LIMIT-"), d.Code == diagnostics.DirFull:
		return Unusable
	case d.Signature != "", slices.Contains(violations, d.Code):
		return Violation
	case slices.Contains(timeouts, d.Code):
		return Timeout
	}
	return Unusable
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
		diagnostics.NodeAssertion, diagnostics.NodeHandlerPanic,
	}
)
