//go:build linux

package procstat

import (
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/runtime/host"
)

// Deprecated: Use [host.Process].
type Stat = host.Process

// Deprecated: Use [host.Stat].
func Of(pid int) (s Stat, ok bool) { return host.Stat(pid) }

// Deprecated: Use [host.PIDs].
func PIDs() ([]int, error) { return host.PIDs() }

// Parse parses the contents of /proc/PID/stat.
//
// Deprecated: Use [host.Stat], which also reads the file.
func Parse(line string) (s Stat, ok bool) { return procfs.ParseStat(line) }
