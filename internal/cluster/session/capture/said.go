package capture

import (
	"bytes"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/text/testify"
)

// Messages returns what a scripted test has logged so far, without dist's routine lines. dir contains the test's source. For a
// trial it returns nil: see [Trial].
func Messages(t testing.TB, test, dir string) (all []events.Event) {
	if scope.Of(t).Isolated {
		return nil
	}
	output, missing := Output(t)
	if all = Parse(test, output, dir); missing != nil {
		all = append(all, Missing(test, missing))
	}
	return all
}

// Trial returns the messages of a trial, without dist's routine lines, each at its time in r. If the
// trial has marked no failure as decisive, the first one is.
func Trial(s *scope.Scope, r *events.Recorder) (all []events.Event) {
	log, _ := s.Log()
	decided := slices.ContainsFunc(log, func(m scope.Message) bool { return m.Decisive })
	for _, m := range log {
		e := events.Event{Kind: events.Said, At: max(r.Since(m.Time), 1), Test: s.Name, File: m.At, Text: testify.Plain(m.Text)}
		if m.Fails {
			e.Outcome, e.Decisive, decided = events.Failed, m.Decisive || !decided, true
		} else if isRoutine(m.Text) {
			continue
		}
		all = append(all, e)
	}
	return all
}

// isRoutine reports whether a message that is not a failure merely repeats an event.
func isRoutine(text string) bool { return strings.HasPrefix(text, "dist: ") }

// Output returns a test's log so far, as package testing prints it without -v. The error says why
// the log cannot be captured under this release of Go, and what to do about it.
func Output(t testing.TB) ([]byte, error) {
	tt, ok := t.(*testing.T)
	if !ok {
		return nil, nil
	}
	v := reflect.ValueOf(tt).Elem()
	if !testing.Verbose() {
		return buffered(v)
	}
	l, err := listen(v)
	if err != nil {
		return nil, err
	}
	return l.heard(tt.Name()), nil
}

// SoFar returns the log of a running test under a heading; "" if it is empty. It is for a run without -v that is about to time out,
// which would lose the log.
func SoFar(t testing.TB) string {
	log, _ := Output(t)
	switch {
	case t.Failed():
		return "dist: " + t.Name() + " has failed; its log so far:\n" + string(log)
	case len(log) > 0:
		return "dist: the log of " + t.Name() + " so far:\n" + string(log)
	}
	return ""
}

// buffered returns the log that a testing.T keeps without -v. It only reads, so it is tried in any release.
func buffered(t reflect.Value) ([]byte, error) {
	mu, ok := place[sync.RWMutex](t, "mu")
	output, ok2 := place[[]byte](t, "output")
	if !ok || !ok2 {
		return nil, errLayout()
	}
	mu.RLock()
	defer mu.RUnlock()
	return bytes.Clone(*output), nil
}

// Missing returns the event that stands in for the log of a test, given the error of [Output].
func Missing(test string, err error) events.Event {
	return events.Event{
		Kind: events.Said, Test: test, File: "dist", Outcome: "unrecorded",
		Text: "the test's own failure and log messages are only in the output of go test: " + err.Error(),
	}
}

// Parse splits a test's log, as package testing prints it, into events. Each call of Log or Error begins with its file and
// line. Its further lines are indented more, and so is the output of subtests. dist knows which of its own messages are
// failures, and the first violation among them is decisive. Only the test's messages are classified by reading the source.
func Parse(test string, log []byte, dir string) (all []events.Event) {
	const step = 4
	of, depth := test, step
	for line := range strings.Lines(string(log)) {
		line = strings.TrimRight(line, "\n")
		body := strings.TrimLeft(line, " ")
		indent := len(line) - len(body)
		if verdict, name, ok := strings.Cut(body, ": "); ok && (verdict == "--- FAIL" || verdict == "--- PASS" || verdict == "--- SKIP") {
			of, _, _ = strings.Cut(name, " ")
			depth = indent + step
			continue
		}
		at, text, ok := saidAt(body)
		if kind, _ := kindOf(test, body); kind != 0 { // by FailVerbatim
			at, text, ok = "", body, true
		}
		switch {
		case ok && (indent == depth || indent == step):
			if indent < depth {
				of, depth = test, step
			}
			all = append(all, events.Event{Kind: events.Said, Test: of, File: at, Text: text})
		case len(all) > 0:
			all[len(all)-1].Text += "\n" + line[min(indent, depth+step):]
		}
	}
	all = slices.DeleteFunc(all, func(e events.Event) bool {
		kind, own := kindOf(test, e.Text)
		return kind == 0 && (own || isRoutine(e.Text))
	})
	decided := false
	for i := range all {
		e := &all[i]
		if kind, own := kindOf(test, e.Text); own {
			e.Outcome, e.Decisive = events.Failed, kind == finding.Violation && !decided
			decided = decided || e.Decisive
		} else {
			e.Outcome = verdictOf(dir, e.File)
		}
	}
	// A helper's message may or may not be a failure. Treat it as the failure if there is no other.
	sure := slices.ContainsFunc(all, func(e events.Event) bool { return e.Outcome == events.Failed })
	for i := range all {
		e := &all[i]
		e.Text = testify.Plain(e.Text)
		if e.Outcome == perhaps {
			if e.Outcome = events.Failed; sure {
				e.Outcome = ""
			}
		}
	}
	return all
}

// saidAt splits "x_test.go:12: text" into the position and the text.
func saidAt(s string) (at, text string, ok bool) {
	i := strings.Index(s, ".go:")
	if i < 0 {
		return "", "", false
	}
	end := i + len(".go:")
	for end < len(s) && s[end] >= '0' && s[end] <= '9' {
		end++
	}
	if end == i+len(".go:") || !strings.HasPrefix(s[end:], ":") || strings.ContainsAny(s[:i], " :") {
		return "", "", false
	}
	return s[:end], strings.TrimPrefix(s[end+1:], " "), true
}

// perhaps is the outcome for a source line that does not visibly log or fail.
const perhaps = "?"

// verdictOf returns the outcome of a message, judging by the source code at file:line. The log itself does not show whether a
// message has failed the test.
func verdictOf(dir, at string) string {
	file, number, _ := strings.Cut(at, ":")
	lines := source.Lines(filepath.Join(dir, filepath.Base(file)))
	n, err := strconv.Atoi(number)
	if err != nil || n < 1 || n > len(lines) {
		return perhaps
	}
	has := func(calls ...string) bool {
		return slices.ContainsFunc(calls, func(call string) bool { return strings.Contains(lines[n-1], call) })
	}
	switch {
	case has(".Error(", ".Errorf(", ".Fatal(", ".Fatalf(", "require.", "assert."):
		return events.Failed
	case has(".Log(", ".Logf(", ".Skip"):
		return ""
	}
	return perhaps
}
