package capture

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/inert"
)

// own holds the finding.Kind of each of dist's own messages, in the root of its scope; 0 for a note. The key is the first line.
// Further lines cannot identify a message, because in a log, text written to t.Output looks like a continuation of the previous
// message.
var own scope.Key[*sync.Map]

func ownOf(test string) *sync.Map { return own.Default(scope.Named(test).Root(), new(sync.Map)) }

func keyOf(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return strings.TrimSpace(first)
}

// kindOf returns what a message means, if it is one of dist's own.
func kindOf(test, text string) (kind finding.Kind, ok bool) {
	v, _ := ownOf(test).Load(keyOf(text))
	kind, ok = v.(finding.Kind)
	return kind, ok
}

// Notef is t.Logf for dist's own informational messages, which [Parse] leaves out. A log does
// not distinguish Log from Error, so a helper's message could otherwise pass for the failure.
//
// Like the functions below, it makes the text [inert]: messages quote what servers have said.
func Notef(t testing.TB, format string, args ...any) {
	t.Helper()
	text := inert.Text(fmt.Sprintf(format, args...))
	ownOf(t.Name()).Store(keyOf(text), finding.Kind(0))
	t.Logf("%s", text)
}

// Errorf is t.Errorf for dist's own failures, which [Parse] then recognizes without reading the source.
func Errorf(t testing.TB, format string, args ...any) {
	t.Helper()
	t.Errorf("%v", failure(t, format, args...))
}

// Fatalf is [Errorf] for t.Fatalf.
func Fatalf(t testing.TB, format string, args ...any) {
	t.Helper()
	t.Fatalf("%v", failure(t, format, args...))
}

// FailVerbatim is [Errorf] for [scope.FailVerbatim].
func FailVerbatim(t testing.TB, message error) {
	t.Helper()
	scope.FailVerbatim(t, failure(t, "%v", message))
}

// failure registers a message, and returns it with the meaning of the errors among args.
func failure(t testing.TB, format string, args ...any) error {
	text, f := inert.Text(fmt.Sprintf(format, args...)), finding.Classify(finding.Assertion, args...)
	ownOf(t.Name()).Store(keyOf(text), f.Kind)
	simulated.NoteFinding(f.Signature)
	return f.Text(text)
}
