package harness

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/runtime/diagnostics"
)

// maxLog is roughly how many bytes are kept from the end of a trial's log.
const maxLog = 1 << 20

// maxMessages is how many messages of a trial are kept as data, and how many failures.
const maxMessages = 1000

// A transcript is the captured output of a trial. It is safe for concurrent use.
type transcript struct {
	mu       sync.Mutex
	text     []byte
	messages []scope.Message // the last ones
	dropped  int             // messages before them
	closed   bool            // further output, from an abandoned body, is ignored

	failures  []trial.Failure
	findings  []finding.Finding // of each failure
	diagnoses []*diagnostics.Diagnosis
	failed    bool
	aborted   bool
	skipped   string
	diskFull  string
}

// Failed reports whether the trial has failed.
func (t *Trial) Failed() bool {
	t.transcript.mu.Lock()
	defer t.transcript.mu.Unlock()
	return t.transcript.failed
}

// Skipped reports whether the trial was skipped.
func (t *Trial) Skipped() bool {
	t.transcript.mu.Lock()
	defer t.transcript.mu.Unlock()
	return t.transcript.skipped != ""
}

// Output returns a writer to the trial's log that adds no file and line.
func (t *Trial) Output() io.Writer { return &t.transcript }

func (s *transcript) Write(p []byte) (int, error) {
	s.update(func() {
		for line := range strings.Lines(string(p)) {
			if len(s.text) == 0 || s.text[len(s.text)-1] == '\n' {
				line = "    " + line
			}
			s.write(line)
		}
	})
	return len(p), nil
}

// update calls change with s.mu held, unless the transcript is closed.
func (s *transcript) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		change()
	}
}

func (s *transcript) close()              { s.update(func() { s.closed = true }) }
func (s *transcript) noteAbort()          { s.update(func() { s.aborted = true }) }
func (s *transcript) skip(reason string)  { s.update(func() { s.skipped = reason }) }
func (s *transcript) log(at, text string) { s.update(func() { s.add(at, text, false) }) }

// doom marks the trial as failed. diskFull counts only the first time.
func (s *transcript) doom(diskFull string) {
	s.update(func() {
		if !s.failed {
			s.failed, s.diskFull = true, diskFull
		}
	})
}

// fail logs a failure, and reports whether the failure will be in the result.
func (s *transcript) fail(at, text string, f finding.Finding, misfit *trial.Misfit) (kept bool) {
	s.update(func() {
		s.add(at, text, true)
		// A flood of one failure, which may be known, must not push out another.
		isRepeat := func(earlier finding.Finding) bool { return earlier.Covers(f.Identity) }
		switch {
		case len(s.failures) < maxMessages, f.Kind == finding.Violation:
			kept = true
		case len(s.failures) < 2*maxMessages:
			kept = !slices.ContainsFunc(s.findings, isRepeat)
		}
		if kept {
			failure := trial.NewFailure(f, withPlace(at, text))
			failure.Number, failure.Misfit = s.dropped+len(s.messages), misfit
			s.failures, s.findings = append(s.failures, failure), append(s.findings, f)
		}
	})
	return kept
}

// add appends a message. s.mu is held.
func (s *transcript) add(at, text string, fails bool) {
	s.write("    " + strings.ReplaceAll(withPlace(at, text), "\n", "\n        ") + "\n")
	s.messages = append(s.messages, scope.Message{Time: time.Now(), At: at, Text: strings.TrimSuffix(text, "\n"), Fails: fails})
	if len(s.messages) > maxMessages {
		s.messages = s.messages[1:]
		s.dropped++
	}
}

// write appends to the text. s.mu is held.
func (s *transcript) write(text string) {
	if len(s.text) > 2*maxLog {
		_, rest, _ := bytes.Cut(s.text[len(s.text)-maxLog:], []byte("\n"))
		s.text = append([]byte("    …\n"), rest...)
	}
	s.text = append(s.text, text...)
}

func withPlace(at, text string) string {
	if at != "" {
		text = at + ": " + text
	}
	return strings.TrimSuffix(text, "\n")
}

// noteDiagnoses keeps the diagnoses among the arguments of a message. The search shows only one failure of a trial, and its
// cause may be in another message, even in a message that is not a failure.
func (s *transcript) noteDiagnoses(args []any) {
	for _, arg := range args {
		d := finding.Triage(0, arg).Diagnosis
		s.update(func() {
			if d != nil && !slices.ContainsFunc(s.diagnoses, d.Same) {
				s.diagnoses = append(s.diagnoses, d)
			}
		})
	}
}

// find returns the first finding that satisfies a predicate.
func (s *transcript) find(such func(finding.Finding) bool) (_ finding.Finding, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.findings {
		if such(f) {
			return f, true
		}
	}
	return finding.Finding{}, false
}

// lastAt returns the finding of the latest message, if that message is a failure at the given position.
func (s *transcript) lastAt(at string) (_ finding.Finding, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.messages); n > 0 && s.messages[n-1].Fails && s.messages[n-1].At == at {
		return s.findings[len(s.findings)-1], true
	}
	return finding.Finding{}, false
}

// last returns the messages that are kept. decisive is the 1-based number of the message to mark as decisive, or 0.
func (s *transcript) last(decisive int) []scope.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.messages)
	if i := decisive - s.dropped - 1; i >= 0 {
		all[i].Decisive = true
	}
	return all
}

// report adds the transcript to a result.
func (s *transcript) report(r *trial.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Log, r.Skipped = trial.Text(string(s.text)), trial.Text(s.skipped)
	r.Failures = slices.Clone(s.failures)
	r.Aborted = s.aborted
	r.DiskFull = s.diskFull
	for _, d := range s.diagnoses {
		r.Diagnoses = append(r.Diagnoses, trial.Diagnosis{Code: string(d.Code), Problem: trial.Text(d.Problem), Cause: trial.Text(d.Cause)})
	}
}
