package crashlog

import (
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

var (
	javaThrowable = lazy.Regexp(`^(?:Exception in thread "(.*?)" )?((?:[a-zA-Z_][\w$]*\.)*[A-Z][\w$]*(?::.*)?)$`)
	javaFrame     = lazy.Regexp(`^\s+at (?:\S*/)?([^\s(]+)\(([^:)]*)(?::(\d+))?\)`)
	javaForeign   = lazy.Regexp(`^(?:java|javax|jdk|sun|com\.sun|scala|kotlin|com\.google\.common)\.`)
	jvmProblem    = lazy.Regexp(`^#\s+(SIG[A-Z]+|EXCEPTION_\w+|Internal Error \(.*?\))`)
	jvmFrame      = lazy.Regexp(`^# [A-Za-z] +(?:\d+%? +(?:c[12] +)?)?(?:\[([^]+]+)[^]]*\] *)?([^\s+(]*)`)
)

// maxMessageLines is how many lines the message of an exception or a panic may have.
const maxMessageLines = 8

// javaException reads a stack trace. It uses the site of the root cause.
func javaException(lines []string, i int, before entry) (entry, bool) {
	m := javaThrowable().FindStringSubmatch(lines[i])
	if m == nil {
		return entry{}, false
	}
	thread, outer := m[1], m[2]
	class, _, _ := strings.Cut(outer, ":")
	named := strings.Contains(class, ".") && (strings.HasSuffix(class, "Exception") || strings.HasSuffix(class, "Error"))
	k := javaFirstFrame(lines, i)
	// The JVM omits the stack of an exception that it throws often, or has no memory for.
	if k == i+1 && !javaFrame().MatchString(lineAt(lines, k)) && !named || !named && !strings.Contains(class, ".") && thread == "" {
		return entry{}, false
	}
	e := entry{Cause: Cause{Message: outer, From: i}}
	var stack, wrappers []frame
	root, suppressed := i, false
	for ; k < len(lines); k++ {
		if cause, ok := strings.CutPrefix(lines[k], "Caused by: "); ok {
			e.Message, root, suppressed = chain(outer, cause), k, false
			stack, wrappers = nil, append(stack, wrappers...)
			k = javaFirstFrame(lines, k) - 1
			continue
		}
		if !isIndented(lines[k]) {
			break
		}
		suppressed = suppressed || strings.HasPrefix(strings.TrimSpace(lines[k]), "Suppressed: ")
		if f := javaFrame().FindStringSubmatch(lines[k]); f != nil && !suppressed {
			stack = append(stack, frame{f[1], f[2], f[3], javaForeign().MatchString(f[1])})
		}
	}
	// A cause leaves out the frames that it shares with its wrappers.
	e.setStack(append(stack, wrappers...))
	e.end = k
	if e = e.loggedBy(before, lines); thread == "main" {
		e.rank = fatal
	} else if thread != "" {
		e.rank = max(e.rank, exception)
	}
	switch {
	case root-i > maxShown-5:
		e.From = root
	case before.level >= levelError:
		e.From = before.From
	}
	return e, true
}

// javaFirstFrame returns the index after the message that begins at lines[i].
func javaFirstFrame(lines []string, i int) int {
	for k := i + 1; k < min(len(lines), i+1+maxMessageLines); k++ {
		if javaFrame().MatchString(lines[k]) {
			return k
		}
		if m := javaThrowable().FindStringSubmatch(lines[k]); m != nil && strings.Contains(strings.Split(m[2], ":")[0], ".") {
			break // the frames belong to this later exception
		}
	}
	return i + 1
}

// jvmCrash reads the banner that the JVM prints when it writes an hs_err file.
func jvmCrash(lines []string, i int, _ entry) (entry, bool) {
	if !hasPrefix(lines[i], "# A fatal error has been detected by the Java", "# There is insufficient memory for the Java") {
		return entry{}, false
	}
	e := entry{Cause: Cause{Message: strings.TrimRight(lines[i][2:], ":."), From: i}, rank: crash}
	for e.end = i + 1; strings.HasPrefix(lineAt(lines, e.end), "#"); e.end++ {
		if m := jvmProblem().FindStringSubmatch(lines[e.end]); m != nil {
			e.Message = "fatal error in the JVM: " + m[1]
		}
		if m := jvmFrame().FindStringSubmatch(lines[e.end]); m != nil && lines[e.end-1] == "# Problematic frame:" {
			e.setStack([]frame{{function: m[2], file: m[1]}})
		}
	}
	return e, true
}
