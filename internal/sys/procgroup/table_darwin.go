package procgroup

import (
	"os"

	"golang.org/x/sys/unix"
)

const zombie = 5 // SZOMB of <sys/proc.h>

func readTable() ([]process, error) {
	all, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	table := make([]process, len(all))
	for i, p := range all {
		table[i] = process{
			identity: identity{int(p.Proc.P_pid), p.Proc.P_starttime.Nano()},
			parent:   int(p.Eproc.Ppid), group: int(p.Eproc.Pgid),
			zombie: p.Proc.P_stat == zombie, name: unix.ByteSliceToString(p.Proc.P_comm[:]),
		}
	}
	return table, os.NewSyscallError("sysctl kern.proc.all", err)
}
