package nemesis

import (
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

// dropsResult reports whether the call discards the error from Run. isKnown is false if the source is missing, or calls Run by
// another name.
func (c callSite) dropsResult() (drops, isKnown bool) {
	if c.Function == "runtime.goexit" { // a go statement
		return true, true
	}
	lines := source.Lines(c.File)
	if c.Line < 2 || c.Line > len(lines) || !strings.Contains(lines[c.Line-1], "nemesis.Run(") {
		return false, false
	}
	return isStatement(lines[c.Line-2], lines[c.Line-1]), true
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

// isStatement reports whether the call to Run in line is a statement by itself. Package go/parser
// would be more accurate, but importing it would slow the start of every node.
func isStatement(previous, line string) bool {
	before, _, ok := strings.Cut(line, "nemesis.Run(")
	switch before = strings.TrimSpace(before); {
	case !ok:
		return false
	case before == "": // the call starts the line, but may continue an expression
		previous, _, _ = strings.Cut(previous, "//")
		previous = strings.TrimSpace(previous)
		return strings.HasSuffix(previous, " {") || strings.TrimRight(previous, ",({=&|-") == previous
	}
	return before == "_ =" || before == "go" || strings.HasSuffix(before, ") {")
}
