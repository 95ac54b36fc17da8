package stack

import (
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
	case !found:
		return Panic{}, false
	case name == "panic":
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
