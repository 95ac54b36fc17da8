package sim

import (
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/testify"
)

// A How is a way in which a test can fail. The identities of known failures begin with these texts, so they can never change.
type How string

// The ways.
const (
	Check    How = "a check failed"
	Panic    How = "a panic"
	Race     How = "a data race"
	Exit     How = "an exit"
	MainExit How = "TestMain fails"
	Hang     How = "a hang"
	Deadlock How = "a deadlock" // a hang that no more time could end
	Stuck    How = "a goroutine is stuck"
)

// IsHang reports whether the test never ends.
func (h How) IsHang() bool { return h == Hang || h == Deadlock }

// A Failure is one failure of a test without nodes, in a trial or on real Go. A test is named as by testing.T.Name, and "" stands for
// TestMain.
type Failure struct {
	Test    string
	How     How
	Text    string        // begins with its place, if it has one: "kv_test.go:12: lost"
	Message string        // the part of that which tells it from other failures of the same callers
	Callers []stack.Frame // in the user's code, the innermost first; a check on real Go has only its place
	At      time.Duration // of virtual time

	IsFatal    bool // it has ended its process
	IsAfterEnd bool // the test had returned
	HasCycle   bool // goroutines wait for each other's locks
	IsReal     bool // it has occurred on real Go

	// Released is the gist that release 6a951742 gave to a failure on real Go. Files of known failures still have that.
	Released string
}

// Origin returns a text that is equal for the failures of one build that come from the same code in the same way.
func (f Failure) Origin() string {
	origin := string(f.How)
	for _, frame := range f.Callers {
		origin += " " + frame.Position()
	}
	return origin
}

// Is reports whether a failure of any trial of the same build is this one, whatever its message.
func (f Failure) Is(other Failure) bool { return other.Test == f.Test && other.Origin() == f.Origin() }

// Gist returns the words of the message that are the same each time.
func (f Failure) Gist() string { return finding.Gist(validText(f.Message)) }

// Identity returns what tells the failure from others even after unrelated edits. It reads the source.
func (f Failure) Identity() finding.Identity {
	return finding.Identify(string(f.How), f.Gist(), f.Callers)
}

// messageOf returns the Message of a check, given the text after its place.
func messageOf(text string) string { return validText(testify.Summary(text)) }

// validText replaces each byte that is not UTF-8, as go test -json does. A file of known failures could not have it.
func validText(text string) string { return strings.Map(func(r rune) rune { return r }, text) }
