package inject

import (
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/lineage"
)

// groupSize counts a node's processes, given the PID of its first process.
func groupSize(first int) int64 {
	pids, err := lineage.Processes(first)
	if err != nil || len(pids) == 0 { // /proc may be hidden
		return fault.Unknown
	}
	return int64(len(pids))
}
