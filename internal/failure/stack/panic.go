package stack

import (
	"slices"
	"strings"
	"syscall"
)

// A PanicKind says how the runtime came to abort a process.
type PanicKind int

const (
	Unrecovered PanicKind = iota + 1 // a panic, of the program or for a run-time error
	FatalError                       // an error that cannot be recovered, such as a deadlock or a lack of threads
	FatalSignal                      // a signal that cannot become a panic, usually raised in C code
)

// A Panic is the line with which the Go runtime announces that it aborts the process. Goroutines follow it.
type Panic struct {
	Kind    PanicKind
	Message string // the line, without the runtime's note that the panic was recovered before
	Signal  string // "SIGSEGV", for a FatalSignal
}

// ParsePanic parses such a line, and reports false for any other. SIGQUIT is not a panic: see [IsQuit].
//
// A program can print the same words and keep running. Callers that judge an exit also check its status.
func ParsePanic(line string) (p Panic, ok bool) {
	switch name, _, found := strings.Cut(line, ": "); {
	case !found && line != "panic:": // an empty message, after trimming
		return Panic{}, false
	case name == "panic", line == "panic:":
		p.Kind = Unrecovered
	case name == "fatal error", strings.HasPrefix(line, "runtime/cgo: pthread_create failed"):
		p.Kind = FatalError
	case FaultSignals[name] != 0, name == "SIGSYS":
		p.Kind, p.Signal = FatalSignal, name
	default:
		return Panic{}, false
	}
	p.Message = strings.TrimSuffix(strings.TrimSuffix(line, " [recovered]"), " [recovered, repanicked]")
	return p, true
}

// FaultSignals has, by name, the fatal signals that a process causes itself. SIGSYS is not among them: it comes from a sandbox.
var FaultSignals = map[string]syscall.Signal{
	"SIGABRT": syscall.SIGABRT, "SIGBUS": syscall.SIGBUS, "SIGFPE": syscall.SIGFPE,
	"SIGILL": syscall.SIGILL, "SIGSEGV": syscall.SIGSEGV, "SIGTRAP": syscall.SIGTRAP,
}

// IsPanic reports whether [ParsePanic] accepts a line.
func IsPanic(line string) bool {
	_, ok := ParsePanic(line)
	return ok
}

// IsQuit reports whether a line begins the dump with which a Go program answers SIGQUIT.
func IsQuit(line string) bool { return strings.HasPrefix(line, "SIGQUIT: ") }

// IsSelfReported reports whether a program has printed a goroutine itself, as it does after it has recovered from a panic.
func (g Goroutine) IsSelfReported() bool {
	return len(g.Frames) > 0 && g.Frames[0].Function == "runtime/debug.Stack"
}

// SeparatePanics returns a log in which each message of a crash begins a line. The runtime prints it right behind whatever
// unterminated line the program has left.
func SeparatePanics(log []string) (lines []string) {
	for i, line := range log {
		for _, prefix := range []string{"panic: ", "fatal error: "} {
			if at := strings.Index(line, prefix); at > 0 && line[0] != '\t' && !IsPanic(line) && followsCrash(log[i+1:]) {
				lines, line = append(lines, line[:at]), line[at:]
			}
		}
		lines = append(lines, line)
	}
	return lines
}

// followsCrash reports whether lines begin with what the runtime prints after the message of a crash. Unlike a program that
// logs a recovered panic, the runtime hides the frame of the panic.
func followsCrash(lines []string) bool {
	if len(lines) > 0 && strings.HasPrefix(lines[0], "[signal SIG") {
		return true
	}
	if len(lines) < 2 || lines[0] != "" {
		return false
	}
	g, ok := Read(lines[1:])
	return ok && !g.IsSelfReported() && !slices.ContainsFunc(g.Frames, Frame.IsPanic)
}
