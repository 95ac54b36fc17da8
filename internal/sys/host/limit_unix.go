//go:build unix

package host

import (
	"math"

	"golang.org/x/sys/unix"
)

// Rlimit returns this process's soft limit of a resource, such as unix.RLIMIT_NOFILE. If there is no limit, or it is unknown, the
// result is math.MaxInt64 or more.
func Rlimit(resource int) uint64 {
	var r unix.Rlimit
	if unix.Getrlimit(resource, &r) != nil {
		return math.MaxUint64
	}
	return uint64(r.Cur)
}
