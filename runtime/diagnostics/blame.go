package diagnostics

import (
	"errors"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/lazy"
)

// assess says what the system under test has to do with a failure.
func assess(f *Failure, code Code, log *logTail) blame.Assessment {
	b := assignBlame(f, code, log)
	unexplained := f.Exit != nil && slices.Contains(plainExits, code) && !lacksSupport(f.Exit, log)
	return blame.Assessment{Blame: b, Origin: findOrigin(f, code, log), Broken: b == blame.Crash || b == blame.Build || unexplained || outgrew(f, code, log)}
}

// outgrew reports whether a node was killed for exceeding its own memory limit, which no other machine would have spared it.
func outgrew(f *Failure, code Code, log *logTail) bool {
	return (code == NodeOutOfMemory || code == NodePodGone) && overOwnLimit(f, log)
}

// plainExits are the codes of an exit whose log names no error of the operating system.
var plainExits = []Code{NodeExitEarly, NodeExit, NodeSignal, NodeServe, NodeTestMain}

// lacksSupport reports whether an exit shows that the machine lacks a command, a library, a CPU feature or a system call.
func lacksSupport(exit *Exit, log *logTail) bool {
	const cannotExecute, notFound = 126, 127 // from a shell, or from the dynamic loader
	p, _ := stack.ParsePanic(log.cause.Message)
	return exit.Code == cannotExecute || exit.Code == notFound ||
		exit.Signal == "illegal instruction" || exit.Signal == "bad system call" || p.Signal == "SIGILL" || p.Signal == "SIGSYS" ||
		slices.ContainsFunc(log.lines, missingLibrary().MatchString)
}

// missingLibrary matches the errors of the dynamic loader, Python, Java, Node.js and Ruby.
var missingLibrary = lazy.Regexp(`GLIBC\w*_[\d.]+' not found|ModuleNotFoundError|ImportError|ClassNotFoundException|NoClassDefFoundError` +
	`|UnsupportedClassVersionError|MODULE_NOT_FOUND|\(LoadError\)`)

// assignBlame decides whether a failure with this code counts against the system under test.
func assignBlame(f *Failure, code Code, log *logTail) blame.Blame {
	suspected, confirmed := machineCause(f, code, log)
	switch {
	case confirmed:
		return blame.None
	case errors.As(f.Err, new(blame.BuildError)):
		return blame.Build
	case f.Exit != nil && crashed(f.Exit, log):
		return blame.Crash
	case f.Exit != nil && f.Phase == PhaseCall && (f.Exit.Signal == "illegal instruction" || strings.HasPrefix(log.cause.Message, "SIGILL: ")):
		return blame.Crash // in a node that has started, it is a compiler's trap, or a wild jump
	case f.Exit != nil, suspected:
		return blame.Exit
	}
	return blame.None
}

// crashed distinguishes a crash from an orderly exit with an error. An illegal instruction and an uncaught exception do not
// count: they often mean that the machine lacks a CPU feature or a library.
func crashed(exit *Exit, log *logTail) bool {
	const goPanic, goRace, rustPanic, shellAbort, shellSegfault = 2, 66, 101, 128 + 6, 128 + 11
	message := log.cause.Message
	p, panicked := stack.ParsePanic(message)
	switch {
	case exit.Signal == "illegal instruction":
		return false
	case exit.faulted(), exit.Code == shellAbort, exit.Code == shellSegfault:
		return true
	case exit.Code == goRace && log.race != "", exit.Code == rustPanic && strings.HasPrefix(message, "panicked: "):
		return true
	case panicked && p.Signal != "SIGILL" && p.Signal != "SIGSYS": // the latter is a sandbox that forbids a system call
		return exit.Code == goPanic || exit.Code > 0 && endsInTrace(log.lines) // a wrapper may change the status
	}
	return false
}

// endsInTrace reports whether nothing follows a stack trace except the line that go run prints after a panic. A server that has
// recovered from a panic goes on logging.
func endsInTrace(lines []string) bool {
	if len(lines) == 0 {
		return false
	}
	last := lines[len(lines)-1]
	return strings.HasPrefix(last, "\t") || last == "exit status 2"
}

// machineCause reports whether code points to the machine, and whether evidence other than the node's own output confirms that. A
// server that leaks a resource logs the same error as a server that is denied the resource.
func machineCause(f *Failure, code Code, log *logTail) (suspected, confirmed bool) {
	firsthand := f.Exit == nil // dist itself received the error
	switch code {
	case NodeContainerGone, ExecBusy:
		return true, true
	case NodeOutOfMemory, NodePodGone:
		return true, !overOwnLimit(f, log)
	case AddrInUse:
		return true, firsthand && f.Phase != PhaseHandshake || heldByStranger(f, log)
	case LimitFiles, LimitFilesSystem, LimitProcesses, LimitPIDs, LimitMemory:
		return true, firsthand || slices.ContainsFunc(f.Facts.Limits, Limit.scarce)
	case DirFull:
		d := f.Facts.Dir
		return true, firsthand || d != nil && (d.NoInodes || d.Size > 0 && d.Free < scarceBytes)
	}
	return false, false
}

// overOwnLimit reports whether a container or a pod was killed at its own memory limit. Every pod has one.
func overOwnLimit(f *Failure, log *logTail) bool {
	const reason = "OOMKilled" // in the pod's status
	return slices.Contains(log.lines, blame.OverLimit) || strings.Contains(log.podEnd, reason) ||
		f.Err != nil && strings.Contains(f.Err.Error(), reason)
}

// heldByStranger reports whether something other than the system under test holds the address that a
// starting node needs.
func heldByStranger(f *Failure, log *logTail) bool {
	if everywhere(address(f, log), f.Given) {
		return false
	}
	answered := f.Address != "" // dist has reached a listener on a port of the node, which was not running
	if len(f.Facts.Holders) == 0 {
		return answered
	}
	return slices.ContainsFunc(f.Facts.Holders, func(h Holder) bool {
		switch {
		case h.State == "ESTABLISHED": // the kernel has picked the port for an outgoing connection
			return true
		case h.State != "LISTEN" && h.State != "CLOSE": // the node's old connections: it lacks SO_REUSEADDR
			return answered
		case h.Self: // this process holds it; a listener that has not answered is one of dist's proxies
			return answered || h.State == "CLOSE"
		}
		// Runs never share addresses, so a node of a live run has taken an address that it was not given.
		return h.Run == "" || h.Ended || h.Lost
	})
}

// Less than this may be too little for a correct server to start.
const (
	scarceBytes = 128 << 20
	scarceCount = 64  // threads, or open files of the whole system
	scarceFiles = 256 // the limit of open files of one process
)

// scarce reports whether the limit explains the exit of a node. It is more lenient than the method full, because the node has
// released its share by the time of the measurement.
func (l Limit) scarce() bool {
	switch {
	case l.Name == "RLIMIT_NOFILE": // each process has its own limit, so this process's usage is irrelevant
		return l.Max < scarceFiles
	case l.Name == "RLIMIT_AS": // likewise, and runtimes reserve far more than they use
		return true
	case l.Unit == "B":
		return l.full() || l.Used+scarceBytes > l.Max
	}
	return l.full() || l.Used+scarceCount > l.Max
}
