package nemesis

import (
	"runtime"
	"strings"

	"github.com/distkit/dist/internal/source"
)

// A callSite is where a test has called Run.
type callSite struct{ runtime.Frame }

func callerOfRun() callSite {
	pc := make([]uintptr, 1)
	runtime.Callers(3, pc)
	frame, _ := runtime.CallersFrames(pc).Next()
	return callSite{frame}
}

// dropsResult reports whether the call certainly discards the error of Run. Only the source can
// tell, so without that the answer is no.
func (c callSite) dropsResult() bool {
	if c.Function == "runtime.goexit" { // a go statement
		return true
	}
	lines := source.Lines(c.File)
	return c.Line >= 2 && c.Line <= len(lines) && isStatement(lines[c.Line-2], lines[c.Line-1])
}

// isStatement reports whether the call in a line stands alone. Package go/parser would know
// better, but every node would pay for the import.
func isStatement(previous, line string) bool {
	before, _, ok := strings.Cut(line, "nemesis.Run(")
	switch before = strings.TrimSpace(before); {
	case !ok:
		return false
	case before == "": // unless it continues an expression
		previous, _, _ = strings.Cut(previous, "//")
		previous = strings.TrimSpace(previous)
		return strings.HasSuffix(previous, " {") || strings.TrimRight(previous, ",({=&|-") == previous
	}
	return before == "_ =" || before == "go" || strings.HasSuffix(before, ") {")
}
