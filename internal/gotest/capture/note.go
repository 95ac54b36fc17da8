package capture

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/testinfo"
)

// notes holds the first line of each message of Notef. Further lines do not identify a message:
// in a log, what is written to t.Output looks like a continuation of the message before.
var notes sync.Map

// Notef is t.Logf for dist's own informational messages, which [Parse] leaves out. A log does
// not distinguish Log from Error, so a helper's message could otherwise pass for the failure.
func Notef(t testing.TB, format string, args ...any) {
	t.Helper()
	text := fmt.Sprintf(format, args...)
	if testinfo.TrialOf(t) == nil { // the notes of a search would never end
		first, _, _ := strings.Cut(text, "\n")
		notes.Store(first, true)
	}
	t.Logf("%s", text)
}

func isNote(text string) bool {
	first, _, _ := strings.Cut(text, "\n")
	_, ok := notes.Load(first)
	return ok
}
