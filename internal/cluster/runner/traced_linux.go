package runner

import (
	"strconv"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
)

// traced returns the process that debugs another, 0 if none does, and -1 if that
// cannot be known. stopped: all of its threads are held.
func traced(pid int) (tracer int, stopped bool) {
	threads := procfs.Threads(pid)
	tracer, stopped = -1, len(threads) > 0
	for _, tid := range threads {
		status, err := host.Read(procfs.ThreadFile(pid, tid, "status"))
		if err != nil {
			continue // it has ended
		}
		stopped = stopped && host.Value(status, "State:") == "t"
		if by, err := strconv.Atoi(host.Value(status, "TracerPid:")); err == nil {
			tracer = max(tracer, by)
		}
	}
	return tracer, stopped
}
