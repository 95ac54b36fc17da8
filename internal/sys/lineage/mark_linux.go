package lineage

import (
	"hash/fnv"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// A Mark identifies a node in a resource limit; 0 means unmarked.
//
// Limits are inherited, so a mark survives in a daemon that overwrites its
// environment, as nginx, Redis and PostgreSQL do. The soft limit on the CPU time of
// real-time processes (RLIMIT_RTTIME) can have any value beyond a century without
// effect. Its bits, from the left: markBit, a hash of the run's id, the node's number.
type Mark uint64

const (
	markBit     = 1 << 62
	markRunBits = 40
	markSeqBits = 22
)

// MarkFor returns the mark for a node's id.
func MarkFor(id string) Mark {
	run, seq, _ := strings.Cut(id, "/")
	n, _ := strconv.ParseUint(seq, 10, 64)
	h := fnv.New64a()
	h.Write([]byte(run))
	return Mark(markBit | h.Sum64()>>(64-markRunBits)<<markSeqBits | n&(1<<markSeqBits-1))
}

// SameRun reports whether two marks belong to nodes of one run.
func (m Mark) SameRun(other Mark) bool { return m>>markSeqBits == other>>markSeqBits }

// Set marks a process, and all processes that it starts from now on. A pid of 0 means this process. Set returns EPERM for another
// user's process, and EINVAL if the hard limit is too low.
func (m Mark) Set(pid int) error {
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_RTTIME, nil, &limit); err != nil {
		return err
	}
	limit.Cur = uint64(m)
	return unix.Prlimit(pid, unix.RLIMIT_RTTIME, &limit, nil)
}

// MarkOn returns the mark of a process. A pid of 0 means this process.
func MarkOn(pid int) Mark {
	var limit unix.Rlimit
	err := unix.Prlimit(pid, unix.RLIMIT_RTTIME, nil, &limit)
	if err == unix.EPERM { // another user's process; in a container even root lacks CAP_SYS_RESOURCE
		text, _ := host.Read("/proc/" + strconv.Itoa(pid) + "/limits")
		_, text, _ = strings.Cut(text, "Max realtime timeout")
		soft, _, _ := strings.Cut(strings.TrimLeft(text, " "), " ")
		limit.Cur, err = strconv.ParseUint(soft, 10, 64)
	}
	if err != nil || limit.Cur >= markBit<<1 || limit.Cur < markBit {
		return 0
	}
	return Mark(limit.Cur)
}
