package harness

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/testify"
)

// This file says what a message of the trial means.

// mistake is the meaning of a misuse of dist.
var mistake = finding.Finding{Kind: finding.Unusable}

// unknownLimit is the timeout that is assumed for a wait that has not measured the load.
const unknownLimit = 30 * time.Second

// Log adds a message to the trial's log. at is "file:line", or "". args are the arguments that the text was formatted from.
func (t *Trial) Log(at, text string, args ...any) {
	t.transcript.noteDiagnoses(args)
	t.transcript.log(at, text)
}

// Error is Log for a message of the caller that fails the trial.
func (t *Trial) Error(m finding.Message) {
	at := t.Caller()
	t.transcript.noteDiagnoses(m.Args)
	t.fail(at, m.Text, t.meaning(at, m), nil)
}

// fail logs a failure. misfit is nil unless the failure is that the replayed plan does not fit.
func (t *Trial) fail(at, text string, f finding.Finding, misfit *trial.Misfit) {
	if simulated.IsGhost() {
		t.transcript.log(at, text)
		return
	}
	// An abort may cause any failure, except a violation that the runtime finds on the nodes.
	if t.aborted.Err() != nil && (f.Kind != finding.Violation || f.Diagnosis == nil) {
		t.transcript.noteAbort()
		t.transcript.doom("")
		t.transcript.log(at, text)
		return
	}
	if f.Kind != finding.Violation && f.Kind != finding.Unusable && misuse.In(text) {
		f = mistake
	}
	if f.Kind == finding.Timeout && f.Load == 0 {
		f.Load = t.scope.Load(min(time.Since(t.began), unknownLimit))
	}
	if !t.Failed() { // now: the files that have filled the disk may be the trial's
		t.transcript.doom(diskFull())
	}
	if f.Kind == finding.Timeout {
		f.Unanswered = cmp.Or(f.Unanswered, finding.Since(finding.Now()))
	} else if f.Unanswered != (finding.Span{}) {
		t.exits.awaitKnownCrash()
		f.Unanswered.To = finding.Now()
	}
	if f.Signature == "" {
		f.Identity = finding.OfChecks(finding.Message{Text: text}.Checks()).Identity
	}
	if f.Kind >= finding.Assertion && !t.spec.Known.Has(f.Identity) { // after a known failure, the trial may yet find another
		defer t.faults.stop()
	}
	if t.transcript.fail(at, recording.LeaseOf(t.scope).NameAddresses(text), f, misfit) {
		t.exits.reported(f.Diagnosis)
	}
	if f.Kind == finding.Timeout {
		t.noteWaits()
	}
}

// meaning returns the finding for a call of Error. Unless dist has stated a finding, it is a failed check of the test.
func (t *Trial) meaning(at string, m finding.Message) finding.Finding {
	if f, ok := finding.Stated(m.Args...); ok {
		return t.withoutEchoes(f)
	}
	quoted := finding.Classify(finding.Assertion, m.Args...)
	repeated, ok := t.transcript.find(func(f finding.Finding) bool { // as in t.Fatal(n.Restart(ctx))
		if quoted.Diagnosis != nil {
			return f.Diagnosis == quoted.Diagnosis
		}
		return f.Quote != "" && strings.Contains(m.Text, f.Quote)
	})
	if ok {
		return repeated
	}
	if quoted.Kind == finding.Violation { // two crashes differ, even if one line reports both
		return finding.Finding{Kind: finding.Assertion, Identity: quoted.Identity, Diagnosis: quoted.Diagnosis}
	}
	if testify.GaveUp(m.Text) { // EventuallyWithT has just reported why
		if reason, ok := t.transcript.lastAt(at); ok {
			return reason
		}
	}
	released := m.Released(at)
	m.Args = slices.DeleteFunc(slices.Clone(m.Args), t.choices.isValue) // chosen values vary with the seed
	f := finding.OfChecks(m.Checks()).WithReleased(released)
	f.Diagnosis = quoted.Diagnosis
	if quoted.Kind == finding.Timeout {
		f.Unanswered = finding.Since(finding.Now())
	}
	return f
}

// withoutEchoes handles the error of a call that a failed check on the node has ended: it gives the error the identity of that
// check.
func (t *Trial) withoutEchoes(f finding.Finding) finding.Finding {
	check, ok := t.transcript.find(func(earlier finding.Finding) bool {
		return earlier.Quote != "" && strings.HasSuffix(f.Quote, " "+earlier.Quote)
	})
	if ok {
		f.Identity = check.Identity
	}
	f.Also = slices.Clone(f.Also)
	for i, also := range f.Also {
		f.Also[i] = t.withoutEchoes(also)
	}
	return f
}

// checkLogs keeps a trial from passing on a full disk. It has to run before the cleanups, which free space.
func (t *Trial) checkLogs() {
	if t.Failed() || scope.Nodes.Get(t.scope) == nil {
		return
	}
	if err := scope.CheckLogs(); err != nil {
		t.fail("", err.Error(), mistake, nil)
	}
}

// diskFull returns a message if the directory of the nodes has no space left, and otherwise "".
func diskFull() string {
	if !scope.LacksSpace(1 << 20) {
		return ""
	}
	return "the machine's disk is full, so this failure says nothing about the system under test: free some space in " + os.TempDir() + ", or set TMPDIR"
}

// messages returns the most recent messages, and marks the message that the verdict would be based on now.
func (t *Trial) messages() []scope.Message {
	var r trial.Result
	t.transcript.report(&r)
	return t.transcript.last(judge.Trial(r, t.spec.Known).Failure.Number)
}
