package finding

import (
	"slices"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file makes the signatures of release d7a71d89, for Identity.Released. They must never change.

var releasedWord = lazy(`[^\s,:;=(){}\[\]'"]+`)

// ReleasedGist returns the first 16 words of a message that have no digit and no slash.
func ReleasedGist(message string) string {
	line, _, _ := strings.Cut(message, "\n")
	words := slices.DeleteFunc(releasedWord().FindAllString(line, -1), func(w string) bool {
		return strings.ContainsFunc(w, func(r rune) bool { return r == '/' || r == '\\' || unicode.IsDigit(r) })
	})
	return strings.Join(words[:min(len(words), 16)], " ")
}

// releasedExit returns the signature of an exit, unless that was a mere status although the log says more.
func releasedExit(d *diagnostics.Diagnosis, o blame.Origin) string {
	if d.Signature == "" || o.Message == "" && o.LastLine != "" {
		return ""
	}
	return "a node exited: " + d.Signature
}

// Released returns the signature of a message with which the calling goroutine fails a trial. at heads it.
func (m Message) Released(at string) string {
	if strings.Contains(m.Text, "Error Trace:") { // which was all that it had of a message of testify
		return ""
	}
	parts := append([]string{at}, releasedPlaces()...)
	for _, text := range m.prose() {
		parts = append(parts, ReleasedGist(text))
	}
	return strings.Join(parts, "; ")
}

// ReleasedPanic returns the signature of a trial's panic, to the deferred function that recovers it.
func ReleasedPanic() string { return "panic at " + append(releasedPlaces(), "")[0] }

// The packages that call a test's functions in a trial.
const (
	explorePackage stack.Symbol = "explore"
	findingPackage stack.Symbol = "finding"
	harnessPackage stack.Symbol = "harness"
	executePackage stack.Symbol = "execute"
)

// guardPackage is between them and the test. That release had no such frames.
const guardPackage stack.Symbol = "catch"

func runsTrials(f stack.Frame) bool {
	return slices.ContainsFunc([]stack.Symbol{explorePackage, findingPackage, harnessPackage, executePackage}, f.Within)
}

// releasedPlaces returns the "file:line" of each call since the trial has called a function of the test.
func releasedPlaces() (places []string) {
	for _, f := range stack.Callers() {
		switch {
		case f.IsRuntime(), f.Within(guardPackage):
		case !runsTrials(f):
			places = append(places, f.Place())
		case places != nil:
			return places
		}
	}
	return places
}

// executorFrames matches the calls that led to an action, a role or a Started function in that release.
var executorFrames = lazy(`; faults_(actions|nodes|roles)\.go:\d+(; \w+\.go:\d+)*`)

// Saved returns a signature of that release as Identity.Released has it: without dist's own lines.
func Saved(signature string) string { return executorFrames().ReplaceAllString(signature, "") }

// WithReleased returns f with the signature that release d7a71d89 gave all that its message reports.
func (f Finding) WithReleased(signature string) Finding {
	f.Released, f.Also = signature, slices.Clone(f.Also)
	for i := range f.Also {
		f.Also[i].Released = signature
	}
	return f
}
