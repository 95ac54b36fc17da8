package crashlog

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/stack"
)

var (
	goBanner    = lazy(`^(?:panic: |fatal error: |runtime/cgo: pthread_create failed|SIG(?:ABRT|BUS|FPE|ILL|SEGV|SYS|TRAP): )`)
	goRecovered = lazy(` \[recovered(?:, repanicked)?\]$`)
	goroutine   = lazy(`^goroutine (\d+) [^[]*\[.*(?:\]:|\] \{.*)$`) // since Go 1.27, pprof labels follow the state
	goPosition  = lazy(`^\t(.+):(\d+)(?: |$)`)
	goRegister  = lazy(`^[a-z]\w{1,6} +0x[0-9a-f]+$`)
)

// goCrash reads a panic, a fatal error or a signal, with the goroutine that it hit.
func goCrash(lines []string, i int, _ entry) (entry, bool) {
	if !goBanner().MatchString(lines[i]) {
		return entry{}, false
	}
	e := entry{Cause: Cause{Message: goRecovered().ReplaceAllString(lines[i], ""), From: i}, rank: fatal, end: i + 1}
	e.echo = strings.HasPrefix(lines[i], "SIGABRT")
	for k := i + 1; k < min(len(lines), i+2*dumpHead); k++ {
		if k > i+2*maxShown && !inDump(lines[k]) { // the runtime indents a message of many lines
			break
		}
		if goBanner().MatchString(lines[k]) && k > i+1 {
			break // this one had no stack; right after it, another goroutine has hit the same
		}
		m := goroutine().FindStringSubmatch(lines[k])
		if m == nil {
			continue
		}
		stack, end := goStack(lines, k+1)
		if e.To, e.end, e.rank = end, skipGoroutines(lines, end), crash; m[1] == "0" { // the scheduler's, in a crash of C code
			continue
		}
		if e.setGoStack(stack); len(stack) > 0 && stack[0].function == "runtime/debug.Stack" {
			e.rank = hint // the program has recovered, and printed this itself
		}
		break
	}
	return e, true
}

// goStacks reads goroutines that the runtime has not printed for a crash: those of a recovered
// panic, of a dump, or of a crash whose beginning is cut off.
func goStacks(lines []string, i int, before entry) (entry, bool) {
	if !goroutine().MatchString(lines[i]) {
		return entry{}, false
	}
	stack, end := goStack(lines, i+1)
	e := entry{Cause: Cause{From: i, To: end}, end: skipGoroutines(lines, end)}
	if before.end > 0 && slices.ContainsFunc(stack, isPanicking) {
		e.From, e.Message, e.rank = before.From, before.Message, hint
		if before.rank == fatal || before.final {
			e.rank = fatal
		}
		e.setGoStack(stack)
	}
	return e, true
}

func isPanicking(f frame) bool { return f.function == "panic" || f.function == "runtime.gopanic" }

// setGoStack is setStack for a goroutine. If a deferred function has panicked again, the site is that
// of the first panic, whose message Go prints first.
func (c *Cause) setGoStack(stack []frame) {
	c.setStack(stack)
	for i, f := range stack {
		if isPanicking(f) {
			c.setSite(stack[i+1:])
		}
	}
}

// goStack reads the frames from lines[i] on. The runtime writes them piece by piece, so it tolerates
// a line of another goroutine in between.
func goStack(lines []string, i int) (frames []frame, end int) {
	for end = i; i < len(lines) && lines[i] != "" && i-end < 2 && !goBanner().MatchString(lines[i]); i++ {
		line, at := lines[i], goPosition().FindStringSubmatch(lineAt(lines, i+1))
		switch function := goCall(line); {
		case strings.HasPrefix(line, "\t"), strings.HasPrefix(line, "created by "), strings.HasPrefix(line, "..."):
		case function != "":
			f := frame{function: function, foreign: stack.IsLibrary(function)}
			if at != nil {
				f.file, f.line = at[1], at[2]
			}
			frames = append(frames, f)
		default:
			continue
		}
		end = i + 1
	}
	return frames, end
}

// goCall returns the function that a line of a goroutine's stack names; "" if it is no such line.
func goCall(line string) string {
	args := strings.LastIndexByte(line, '(')
	if args <= 0 || !strings.HasSuffix(line, ")") || strings.Contains(line[:args], " ") {
		return ""
	}
	return line[:args]
}

// skipGoroutines returns the index after the goroutines and registers from lines[i] on.
func skipGoroutines(lines []string, i int) int {
	for i < len(lines) {
		switch {
		case goroutine().MatchString(lines[i]):
			_, i = goStack(lines, i+1)
		case lines[i] == "", goRegister().MatchString(lines[i]):
			i++
		default:
			return i
		}
	}
	return i
}

// GoCalls returns the Calls of the first goroutine that a text quotes; nil if it quotes none.
func GoCalls(text string) []stack.Frame {
	lines := strings.Split(text, "\n")
	header := slices.IndexFunc(lines, goroutine().MatchString)
	if header < 0 {
		return nil
	}
	var c Cause
	frames, _ := goStack(lines, header+1)
	c.setGoStack(frames)
	return c.Calls
}
