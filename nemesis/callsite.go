package nemesis

import (
	"runtime"
	"strings"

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

// dropsResult reports whether the call definitely discards the error from Run. That takes the
// source file; if the file is missing, it returns false.
func (c callSite) dropsResult() bool {
	if c.Function == "runtime.goexit" { // a go statement
		return true
	}
	lines := source.Lines(c.File)
	return c.Line >= 2 && c.Line <= len(lines) && isStatement(lines[c.Line-2], lines[c.Line-1])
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
