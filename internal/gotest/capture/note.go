package capture

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/scope"
)

// notes holds the first line of each message of Notef, in the root of its scope. Further lines do
// not identify a message: in a log, what is written to t.Output looks like a continuation of
// the message before.
var notes scope.Key[*sync.Map]

func notesOf(test string) *sync.Map { return notes.Default(scope.Named(test).Root(), new(sync.Map)) }

// Notef is t.Logf for dist's own informational messages, which [Parse] leaves out. A log does
// not distinguish Log from Error, so a helper's message could otherwise pass for the failure.
func Notef(t testing.TB, format string, args ...any) {
	t.Helper()
	text := fmt.Sprintf(format, args...)
	first, _, _ := strings.Cut(text, "\n")
	notesOf(t.Name()).Store(first, true)
	t.Logf("%s", text)
}

func isNote(test, text string) bool {
	first, _, _ := strings.Cut(text, "\n")
	_, ok := notesOf(test).Load(first)
	return ok
}
