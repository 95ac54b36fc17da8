package manager

import (
	"math"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// memory returns the memory this process may use in bytes, and whose limit it
// is: the machine's, or that of the tightest control group around it.
func memory() (total uint64, source string) {
	total, _, _ = host.Memory()
	if n := groupLimit("memory"); n > 0 && (total == 0 || n < total) {
		return n, "memory in this control group"
	}
	return total, "memory"
}

// cgroupProcesses is the tightest limit of processes, which counts threads.
func cgroupProcesses() uint64 { return groupLimit("pids") }

// groupLimit is the lowest limit of the control groups around this process; 0 if there is
// none.
func groupLimit(controller string) (least uint64) {
	for _, g := range host.Groups(controller) {
		if least == 0 || g.Max < least {
			least = g.Max
		}
	}
	return least
}

// freeMemory is how much memory is free: on the machine, and in every control group around
// this process.
func freeMemory() (bytes uint64, ok bool) {
	_, bytes, ok = host.Memory()
	for _, g := range host.Groups("memory") {
		if left := g.Left(); !ok || left < bytes {
			bytes, ok = left, true
		}
	}
	return bytes, ok
}

func rlimitFiles() uint64 { return rlimit(unix.RLIMIT_NOFILE) }

// rlimitProcesses does not hold for root.
func rlimitProcesses() uint64 {
	if unix.Geteuid() == 0 {
		return 0
	}
	return rlimit(unix.RLIMIT_NPROC)
}

func rlimit(resource int) uint64 {
	if n := host.Rlimit(resource); n < math.MaxInt64 {
		return n
	}
	return 0
}
