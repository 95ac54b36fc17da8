package finding

import (
	"slices"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file makes the signatures of release d7a71d89, for Identity.Released. They must never change.

var releasedWord = lazy.Regexp(`[^\s,:;=(){}\[\]'"]+`)

// ReleasedGist returns the first 16 words of a message that have no digit and no slash.
func ReleasedGist(message string) string {
	line, _, _ := strings.Cut(message, "\n")
	words := slices.DeleteFunc(releasedWord().FindAllString(line, -1), func(w string) bool {
		return strings.ContainsFunc(w, func(r rune) bool { return r == '/' || r == '\\' || unicode.IsDigit(r) })
	})
	return strings.Join(words[:min(len(words), 16)], " ")
}

// releasedExit returns the old signature of an exit. It returns "" if that signature was only an exit status although the log
// says more.
func releasedExit(d *diagnostics.Diagnosis, o blame.Origin) string {
	logSaysMore := o.Message == "" && o.LastLine != ""
	if d.Signature == "" || logSaysMore {
		return ""
	}
	return "a node exited: " + d.Signature
}

// Released returns the old signature of a message with which the calling goroutine fails a trial. The signature begins with at.
func (m Message) Released(at string) string {
	if strings.Contains(m.Text, "Error Trace:") { // the old signature of a testify message had nothing but this heading
		return ""
	}
	parts := append([]string{at}, releasedPlaces()...)
	for _, text := range m.prose() {
		parts = append(parts, ReleasedGist(text))
	}
	return strings.Join(parts, "; ")
}

// ReleasedPanic returns the old signature of a trial's panic. Call it from the deferred function that recovers the panic.
func ReleasedPanic() string { return "panic at " + append(releasedPlaces(), "")[0] }

// The packages that call a test's functions in a trial.
const (
	explorePackage stack.Symbol = "explore"
	findingPackage stack.Symbol = "finding"
	harnessPackage stack.Symbol = "harness"
	executePackage stack.Symbol = "execute"
)

// guardPackage has frames between those packages and the test. Release d7a71d89 had no such frames.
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
var executorFrames = lazy.Regexp(`; faults_(actions|nodes|roles)\.go:\d+(; \w+\.go:\d+)*`)

// Saved converts a signature that release d7a71d89 has saved to the form of Identity.Released, by removing dist's own lines.
func Saved(signature string) string { return executorFrames().ReplaceAllString(signature, "") }

// WithReleased returns f with Released set to signature, in f and in each finding of f.Also.
func (f Finding) WithReleased(signature string) Finding {
	f.Released, f.Also = signature, slices.Clone(f.Also)
	for i := range f.Also {
		f.Also[i].Released = signature
	}
	return f
}
