package crashlog

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

var (
	pythonFrame   = lazy.Regexp(`^\s+File "(.*)", line (\d+)(?:,? in (.*))?$`)
	pythonForeign = lazy.Regexp(`^<frozen |[/\\]lib(?:64)?[/\\]python[\d.]*[/\\]`)
	pythonPackage = lazy.Regexp(`[/\\](?:site|dist)-packages[/\\]`)
	// pythonMargin is what an exception group draws to the left of its tracebacks.
	pythonMargin = lazy.Regexp(`^ +[|+](?: |-.*|$)`)
)

const pythonHeader = "Traceback (most recent call last):"

// pythonTraceback reads a traceback and the tracebacks that are chained to it. It uses the site of the root cause, unless that
// exception's handler has raised a new exception.
func pythonTraceback(lines []string, i int, before entry) (entry, bool) {
	// A syntax error in the main script has no header.
	if !strings.HasSuffix(lines[i], pythonHeader) && !pythonFrame().MatchString(lines[i]) {
		return entry{}, false
	}
	root, stack, end := pythonException(lines, i)
	if root == "" {
		return entry{}, false
	}
	e := entry{Cause: Cause{Message: root, From: i}, end: end}
	last := stack
	for strings.HasSuffix(lineAt(lines, e.end+3), pythonHeader) {
		link := lines[e.end+1]
		if !hasPrefix(link, "The above exception was the direct cause", "During handling of the above exception") {
			break
		}
		outer, outerStack, end := pythonException(lines, e.end+3)
		if e.Message, e.end, last = chain(outer, root), end, outerStack; strings.HasPrefix(link, "During") {
			stack = outerStack
		}
	}
	// In an exception group, the first member counts.
	if strings.HasSuffix(lineAt(lines, e.end+1), "| "+pythonHeader) {
		root, stack, e.end = pythonException(lines, e.end+1)
		e.Message = chain(e.Message, root)
	}
	for pythonMargin().MatchString(lineAt(lines, e.end)) {
		e.end++
	}
	e.setStack(stack)
	switch e = e.loggedBy(before, lines); {
	case strings.HasPrefix(before.Message, "Exception ignored "):
		e.rank = none
	case before.level != levelError && len(last) > 0 && last[len(last)-1].function == "<module>":
		e.rank = fatal // it has reached the top of the script
	}
	e.From = max(e.From, e.end-maxShown) // the exception comes last
	return e, true
}

// pythonException reads one traceback: the exception, and its frames, innermost first.
func pythonException(lines []string, i int) (message string, stack []frame, end int) {
	if strings.HasSuffix(lines[i], pythonHeader) {
		i++
	}
	for ; i < len(lines) && message == ""; i++ {
		line := pythonMargin().ReplaceAllString(lines[i], "")
		if f, ok := readPythonFrame(line); ok {
			stack = append(stack, f)
		} else if !isIndented(line) {
			message = line
		}
	}
	slices.Reverse(stack)
	// A server that is installed as a package has no other frames.
	if slices.ContainsFunc(stack, func(f frame) bool { return !pythonForeign().MatchString(f.file) && f.function != "<module>" }) {
		for k, f := range stack {
			stack[k].foreign = f.foreign || pythonPackage().MatchString(f.file)
		}
	}
	return strings.TrimSpace(message), stack, i
}

func readPythonFrame(line string) (frame, bool) {
	m := pythonFrame().FindStringSubmatch(line)
	if m == nil {
		return frame{}, false
	}
	return frame{m[3], m[1], m[2], pythonForeign().MatchString(m[1]) && !pythonPackage().MatchString(m[1])}, true
}

// pythonCrash reads what the interpreter, or its module faulthandler, prints of a fatal error.
func pythonCrash(lines []string, i int, _ entry) (entry, bool) {
	if !strings.HasPrefix(lines[i], "Fatal Python error: ") {
		return entry{}, false
	}
	e := entry{Cause: Cause{Message: lines[i], From: i}, rank: crash, echo: strings.HasSuffix(lines[i], "Aborted")}
	var stack []frame
	current := false
	for e.end = i + 1; e.end < len(lines); e.end++ {
		line := lines[e.end]
		if f, ok := readPythonFrame(line); ok && current {
			stack = append(stack, f)
		} else if hasPrefix(line, "Current thread ", "Thread ", "Stack ", "Python runtime state") {
			current = !strings.HasPrefix(line, "Thread ")
		} else if line != "" && !isIndented(line) {
			break
		}
	}
	e.setStack(stack)
	return e, true
}
