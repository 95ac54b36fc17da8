package lineage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

const (
	idTime  = 3 * time.Microsecond // less than a machine takes to start a process or thread, on average
	fewIDs  = 1000                 // up to this many ids are probed one by one: listing all processes takes longer
	overlap = 32                   // the ids of forks that may be in progress, and so are not listed yet
	chases  = 100                  // bounds a scan on a machine that never stops forking
)

// wrapTime is less than a machine takes to use every process id once.
var wrapTime = sync.OnceValue(func() time.Duration {
	ids, _ := host.Number("/proc/sys/kernel/pid_max")
	return time.Duration(ids) * idTime
})

// haveProc reports whether /proc is mounted, and belongs to this process's PID namespace.
var haveProc = sync.OnceValue(func() bool {
	self, _ := os.Readlink("/proc/self")
	return self == strconv.Itoa(os.Getpid())
})

// lastID returns the process id that was assigned last; 0 if that is unknown.
func lastID() int {
	last, _ := host.Number("/proc/sys/kernel/ns_last_pid")
	return int(last)
}

// scan visits at least the processes that are younger than first, which started after began. It may visit a process twice. Ids
// are assigned in order, so for a young node few ids have to be probed.
//
// A process may fork and exit before its visit. So scan goes on with the ids that were assigned meanwhile, until there are none.
func scan(first int, began time.Time, visit func(pid int)) error {
	if !haveProc() {
		return nil
	}
	done, list := first, time.Since(began) >= wrapTime()
	for range chases {
		last := lastID()
		if list || last < done || last > done+fewIDs {
			pids, err := host.PIDs()
			if err != nil && !errors.Is(err, fs.ErrPermission) {
				return fmt.Errorf("list the node's processes: %w", err)
			}
			for _, pid := range pids {
				visit(pid)
			}
			done, list = max(0, last-overlap), false
		}
		if last == done {
			break
		}
		for done < last {
			done++
			if unix.Tgkill(done, done, 0) != unix.ESRCH { // neither gone nor a mere thread
				visit(done)
			}
		}
	}
	return nil
}
