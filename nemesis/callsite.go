package nemesis

import (
	"cmp"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/distkit/dist/internal/failure/source"
)

// A callSite is the source location of a call to Run.
type callSite struct{ runtime.Frame }

func callerOfRun() callSite {
	pc := make([]uintptr, 1)
	runtime.Callers(3, pc)
	frame, _ := runtime.CallersFrames(pc).Next()
	return callSite{frame}
}

// dropsResult reports whether the call discards the error from Run. isKnown is false if the source is missing, or calls Run
// through a variable.
func (c callSite) dropsResult() (drops, isKnown bool) {
	if c.Function == "runtime.goexit" { // a go statement
		return true, true
	}
	lines := source.Lines(c.File)
	if c.Line < 2 || c.Line > len(lines) {
		return false, false
	}
	before, _, ok := strings.Cut(lines[c.Line-1], callOfRun(lines))
	return ok && isStatement(lines[c.Line-2], before), ok
}

// callOfRun returns how a call to Run begins in a file, which may import this package under another name.
func callOfRun(lines []string) string {
	for _, line := range lines {
		if before, _, ok := strings.Cut(line, `"github.com/distkit/dist/nemesis"`); ok {
			name := cmp.Or(strings.TrimSpace(strings.TrimPrefix(before, "import")), "nemesis")
			return strings.TrimPrefix(name+".Run(", "..")
		}
	}
	return "nemesis.Run("
}

// A watchedError records whether anybody has looked at its text or its cause.
type watchedError struct {
	err  error
	seen atomic.Bool
}

func (e *watchedError) Error() string { return e.Unwrap().Error() }

func (e *watchedError) Unwrap() error {
	e.seen.Store(true)
	return e.err
}

// isStatement reports whether a call is a statement by itself, given the text before it. Package go/parser
// would be more accurate, but importing it would slow the start of every node.
func isStatement(previous, before string) bool {
	if before = strings.TrimSpace(before); before == "" { // the call starts the line, but may continue an expression
		previous, _, _ = strings.Cut(previous, "//")
		previous = strings.TrimSpace(previous)
		return strings.HasSuffix(previous, " {") || strings.TrimRight(previous, ",({=&|-") == previous
	}
	return before == "_ =" || before == "go" || strings.HasSuffix(before, ") {")
}
