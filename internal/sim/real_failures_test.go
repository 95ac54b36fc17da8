package sim

import (
	"testing"

	"github.com/distkit/dist/internal/text/transcript"
)

func TestPanicAfterTheTestsIsQuoted(t *testing.T) {
	const output = `panic: Log in goroutine after TestA has completed: hello

goroutine 7 [running]:
example.com/kv.watch()
	/src/kv.go:12 +0x1
`
	got := RealFailures(&transcript.Package{Verdict: transcript.Fail, HasEnded: true, Output: output}, "/src")
	if want := "kv.go:12: panic: Log in goroutine after TestA has completed: hello, after the tests had passed"; len(got) != 1 || got[0].Text != want {
		t.Errorf("got %+v, want one with the text %q", got, want)
	}
}
