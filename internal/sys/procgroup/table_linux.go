package procgroup

import (
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sys/host"
)

// readTable stands in for the sysctl of macOS, and returns no more information than that sysctl does.
func readTable() (table []process, err error) {
	stat, err := host.Read("/proc/stat")
	if err != nil {
		return nil, err
	}
	var boot int64
	_, rest, _ := strings.Cut(stat, "\nbtime ")
	if _, err := fmt.Sscan(rest, &boot); err != nil {
		return nil, fmt.Errorf("read the boot time from /proc/stat: %w", err)
	}
	pids, err := host.PIDs()
	for _, pid := range pids {
		if s, ok := host.Stat(pid); ok {
			table = append(table, process{
				identity: identity{pid, time.Unix(boot, 0).Add(s.Start).UnixNano()},
				parent:   s.PPID, group: s.PGRP,
				zombie: s.Zombie() && s.Threads <= 1, name: s.Comm,
			})
		}
	}
	return table, err
}
