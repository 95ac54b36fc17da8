package harness

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// This file says what a message of the trial means.

// mistake is the meaning of a misuse of dist.
var mistake = finding.Finding{Kind: finding.Unusable}

// unknownLimit stands for the limit of a wait whose raiser has not measured the load.
const unknownLimit = 30 * time.Second

// Log adds a message to the trial's log. at is "file:line", or "". args are what the text was made of.
func (t *Trial) Log(at, text string, args ...any) {
	t.transcript.noteDiagnoses(args)
	t.transcript.log(at, text)
}

// Error is Log for a message of the caller that fails the trial.
func (t *Trial) Error(text string, args ...any) {
	at := t.Caller()
	t.transcript.noteDiagnoses(args)
	t.fail(at, text, t.meaning(at, args), nil)
}

// fail logs a failure. misfit is nil unless that is about the replayed plan.
func (t *Trial) fail(at, text string, f finding.Finding, misfit *trial.Misfit) {
	// An abort may cause any failure but what the runtime finds on the nodes.
	if t.aborted.Err() != nil && (f.Kind != finding.Violation || f.Diagnosis == nil) {
		t.transcript.noteAbort()
		t.transcript.doom("")
		t.transcript.log(at, text)
		return
	}
	if f.Kind == finding.Timeout && f.Load == 0 {
		f.Load = t.scope.Load(min(time.Since(t.began), unknownLimit))
	}
	if !t.Failed() { // now: the files that have filled the disk may be the trial's
		t.transcript.doom(diskFull())
	}
	f.Signature = cmp.Or(f.Signature, at)
	if t.transcript.fail(at, text, f, misfit) {
		t.exits.reported(f.Diagnosis)
	}
}

// meaning returns that of a call of Error. Unless dist has stated another, the test has failed its trial.
func (t *Trial) meaning(at string, args []any) finding.Finding {
	if f, ok := finding.Stated(args...); ok {
		return f
	}
	quoted := finding.Classify(finding.Assertion, args...)
	if f, ok := t.transcript.findingOf(quoted.Diagnosis); ok { // as in t.Fatal(n.Restart(ctx))
		return f
	}
	f := finding.Finding{Kind: finding.Assertion, Signature: signature(at, args), Diagnosis: quoted.Diagnosis}
	if quoted.Kind == finding.Violation { // two crashes differ, even if one line reports both
		f.Signature = quoted.Signature
	}
	return f
}

// signature tells the test's own failures apart by the calls that have led to them, and by the words
// of the errors and sentences that they quote. One helper may report many different ones.
func signature(at string, args []any) string {
	parts := append([]string{at}, testFrames()...)
	for _, arg := range args {
		if text, _ := arg.(string); strings.Contains(text, " ") {
			parts = append(parts, finding.Gist(text))
		} else if _, ok := arg.(error); ok {
			parts = append(parts, finding.Gist(fmt.Sprint(arg)))
		}
	}
	return strings.Join(parts, "; ")
}

// executorFrames matches the calls that led to an action, a role or a Started function in release d7a71d89.
var executorFrames = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`; faults_(actions|nodes|roles)\.go:\d+(; \w+\.go:\d+)*`)
})

// SavedSignature returns the signature that a failure has now, given the one in a saved plan.
func SavedSignature(saved string) string { return executorFrames().ReplaceAllString(saved, "") }

// diskFull returns a message if the directory of the nodes has no space left, and otherwise "".
func diskFull() string {
	root, err := scope.TempRoot()
	if err == nil {
		var f *os.File
		if f, err = os.CreateTemp(root, "space-"); err == nil {
			defer os.Remove(f.Name())
			_, err = f.Write(make([]byte, 1<<20))
			err = cmp.Or(err, f.Close())
		}
	}
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return ""
	}
	return "the machine's disk is full, so this failure says nothing about the system under test: free some space in " + os.TempDir() + ", or set TMPDIR"
}

// messages returns the last ones, and marks the one that the verdict would now rest on.
func (t *Trial) messages() []scope.Message {
	var r trial.Result
	t.transcript.report(&r)
	return t.transcript.last(judge.Trial(r, t.spec.Known).Failure.Message)
}
