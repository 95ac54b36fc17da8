package runner

import (
	"context"
	"strconv"
	"syscall"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/internal/sys/simulated"
)

// seemsToExit reports whether a process is about to exit.
func (r *Program) seemsToExit(_ context.Context, p engine.Node) bool {
	if simulated.On || p.PID() == 0 { // it exits at once, or is a container whose process is not visible on this machine
		return false
	}
	if fatalSignalPending(p.PID()) { // check this first: once the signal is delivered, the process is exiting
		return true
	}
	s, ok := host.Stat(p.PID())
	return !ok || s.Exiting || s.Zombie()
}

// fatalSignalPending reports whether a process has a pending signal that is likely to kill it, because it has not been
// scheduled since the signal was sent, or whether it is dumping core.
func fatalSignalPending(pid int) bool {
	const fatal = 1<<(syscall.SIGKILL-1) | 1<<(syscall.SIGSEGV-1) | 1<<(syscall.SIGABRT-1) | 1<<(syscall.SIGBUS-1) |
		1<<(syscall.SIGFPE-1) | 1<<(syscall.SIGILL-1) | 1<<(syscall.SIGQUIT-1) | 1<<(syscall.SIGTERM-1)
	status, err := host.Read(procfs.ThreadFile(pid, pid, "status"))
	if err != nil {
		return false
	}
	pending, _ := strconv.ParseUint(host.Value(status, "ShdPnd:"), 16, 64)
	return pending&fatal != 0 || host.Value(status, "CoreDumping:") == "1"
}

// pastSignals reports whether a process is certainly too far into its exit to react to a signal. A
// zombie main thread does not prove that while other threads remain, unless its exit status is nonzero.
func pastSignals(p engine.Node) bool {
	s, ok := host.Stat(p.PID())
	return ok && s.Exiting && (s.Exit != 0 || s.Threads == 1)
}
