package trial

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/testify"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Failure is one call of Error or Fail, or the failure that an exit causes unless it is forgiven.
type Failure struct {
	Meaning
	Also   []Meaning // further findings in the same message
	Text   string    // "file:line: message"
	Cause  string    // the cause in the diagnosis that the failure is about, if any
	Number int       // its number among the trial's messages, from 1; 0 if it was not logged
	Misfit *Misfit   // set if the failure says that the replayed plan does not fit

	InProject stack.Frame   `json:",omitzero"`  // of a panic: see stack.InProject
	ShownAt   time.Duration `json:",omitempty"` // see finding.Finding

	// These describe the failure of a test function, in a trial or on real Go.
	Test    string        `json:",omitempty"` // as testing.T.Name has it; "" stands for TestMain
	How     How           `json:",omitempty"`
	Message string        `json:",omitempty"` // the part of Text that tells it from other failures of the same callers
	Callers []stack.Frame `json:",omitempty"` // in the user's code, the innermost first; a check on real Go has only its place
	At      time.Duration `json:",omitempty"` // of virtual time
	Log     []string      `json:"-"`          // of a check on real Go without a Message: the lines that may say what has failed, without their places

	IsFatal    bool `json:",omitempty"` // it has ended its process
	IsAfterEnd bool `json:",omitempty"` // the test had returned
	HasCycle   bool `json:",omitempty"` // goroutines wait for each other's locks
	IsReal     bool `json:",omitempty"` // it has occurred on real Go
}

// A How is a way in which a test can fail. The identities of known failures begin with these texts, so they can never change.
type How string

// The ways.
const (
	Check    How = "a check failed"
	Panic    How = "a panic"
	Race     How = "a data race"
	Exited   How = "an exit"
	MainExit How = "TestMain fails"
	Hang     How = "a hang"
	Deadlock How = "a deadlock" // a hang that no more time could end
	Stuck    How = "a goroutine is stuck"
)

// IsHang reports whether the test never ends.
func (h How) IsHang() bool { return h == Hang || h == Deadlock }

// Origin returns a text that is equal for the failures of test functions in one build that come from the same code in the same way.
func (f Failure) Origin() string {
	origin := string(f.How) + f.Detail
	for _, frame := range f.Callers {
		origin += " " + frame.Position()
	}
	return origin
}

// Gist returns the words of the Message that are the same each time.
func (f Failure) Gist() string { return finding.Gist(f.Message) }

// Is reports whether a failure of any trial of the same test functions is this one, whatever its message.
func (f Failure) Is(other Failure) bool { return other.Test == f.Test && other.Origin() == f.Origin() }

// Line returns the first line of the failure's text. If that line only introduces the rest, as it does for a timeout or for
// testify, Line appends the reason.
func (f Failure) Line() string {
	first, rest, _ := strings.Cut(f.Text, "\n")
	first = strings.TrimSpace(first)
	if strings.HasSuffix(first, ":") {
		first += " " + testify.Summary(rest)
	}
	return excerpt.FirstLine(first)
}

// Summary returns the failure in one line. For a diagnosis it adds the cause, because the first lines of two different crashes are alike.
func (f Failure) Summary() string {
	if f.Cause == "" {
		return f.Line()
	}
	return f.Line() + ": " + diagnostics.Printable(excerpt.FirstLine(f.Cause))
}

// Reports reports whether id covers the failure, or another finding in its message.
func (f Failure) Reports(id finding.Identity) bool {
	return id.Covers(f.Identity) || slices.ContainsFunc(f.Also, func(m Meaning) bool { return id.Covers(m.Identity) })
}

// A Meaning is the part of a [finding.Finding] that a verdict rests on.
type Meaning struct {
	Kind finding.Kind
	finding.Identity
	Unanswered finding.Span
	Load       load.State
	Unserved   bool
	Refused    bool
}

// NewFailure returns the Failure for a finding and its text.
func NewFailure(f finding.Finding, text string) Failure {
	meaning := func(f finding.Finding) Meaning {
		id := finding.Identity{Signature: Text(f.Signature), Detail: Text(f.Detail), Released: Text(f.Released)}
		for _, code := range f.Code {
			id.Code = append(id.Code, Text(code))
		}
		return Meaning{f.Kind, id, f.Unanswered, f.Load, f.Unserved, f.Refused}
	}
	failure := Failure{Meaning: meaning(f), Text: Text(text), ShownAt: f.ShownAt}
	if strings.Contains(text, "panic") { // a hang has stacks too
		failure.InProject = stack.InProject(crashlog.GoCalls(text))
	}
	for _, also := range f.Also {
		failure.Also = append(failure.Also, meaning(also))
	}
	if f.Diagnosis != nil {
		failure.Cause = Text(f.Diagnosis.Cause)
		failure.InProject = stack.InProject(blame.OriginOf(f.Diagnosis).Calls)
	}
	return failure
}

// Text returns s as valid UTF-8, which JSON requires. Tests and nodes may print any bytes.
func Text(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
