package crashlog

import (
	"slices"
	"strconv"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/lazy"
)

var goRegister = lazy.Regexp(`^[a-z]\w{1,6} +0x[0-9a-f]+$`)

// goCrash reads a panic, a fatal error or a signal, with the goroutine that it hit.
func goCrash(lines []string, i int, _ entry) (entry, bool) {
	p, ok := stack.ParsePanic(lines[i])
	if !ok {
		return entry{}, false
	}
	e := entry{Cause: Cause{Message: p.Message, From: i}, rank: fatal, end: i + 1, echo: p.Signal == "SIGABRT"}
	for k := i + 1; k < min(len(lines), i+2*dumpHead); k++ {
		if k > i+2*maxShown && !inDump(lines[k]) { // the runtime indents a message of many lines
			break
		}
		if stack.IsPanic(lines[k]) && k > i+1 {
			break // this panic had no stack; one on the very next line would be another goroutine with the same panic
		}
		g, ok := stack.Read(lines[k:])
		if !ok {
			continue
		}
		end := k + len(g.Lines)
		if e.To, e.end, e.rank = end, skipGoroutines(lines, end), crash; g.ID == "0" { // the scheduler's, in a crash of C code
			continue
		}
		if e.setGoStack(g.Frames); g.IsSelfReported() {
			e.rank = hint // the program has recovered, and printed this itself
		}
		break
	}
	return e, true
}

// goStacks reads goroutine stacks that do not follow a crash message: the stacks of a recovered panic, of a dump, or of a crash
// whose beginning is cut off.
func goStacks(lines []string, i int, before entry) (entry, bool) {
	g, ok := stack.Read(lines[i:])
	if !ok {
		return entry{}, false
	}
	end := i + len(g.Lines)
	e := entry{Cause: Cause{From: i, To: end}, end: skipGoroutines(lines, end)}
	if before.end > 0 && slices.ContainsFunc(g.Frames, stack.Frame.IsPanic) {
		e.From, e.Message, e.rank = before.From, before.Message, hint
		if before.rank == fatal || before.final {
			e.rank = fatal
		}
		e.setGoStack(g.Frames)
	}
	return e, true
}

// setGoStack is setStack for a goroutine. If a deferred function has panicked again, it uses the site of the first panic, whose
// message Go prints first.
func (c *Cause) setGoStack(calls []stack.Frame) {
	frames := goFrames(calls)
	c.setStack(frames)
	for i, f := range calls {
		if f.IsPanic() {
			c.setSite(frames[i+1:])
		}
	}
}

// goFrames converts Go's frames to the form that all languages share.
func goFrames(calls []stack.Frame) (frames []frame) {
	for _, call := range calls {
		f := frame{function: call.Function, file: call.File, foreign: stack.IsLibrary(call.Function)}
		if call.File != "" {
			f.line = strconv.Itoa(call.Line)
		}
		frames = append(frames, f)
	}
	return frames
}

// skipGoroutines returns the index after the goroutines and registers from lines[i] on.
func skipGoroutines(lines []string, i int) int {
	for i < len(lines) {
		switch g, ok := stack.Read(lines[i:]); {
		case ok:
			i += len(g.Lines)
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
	goroutines := stack.Parse(text)
	if len(goroutines) == 0 {
		return nil
	}
	var c Cause
	c.setGoStack(goroutines[0].Frames)
	return c.Calls
}
