package host

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/sys/procfs"
)

// A Process describes a process, as /proc/PID/stat does.
type Process = procfs.Process

// Stat describes a process; ok is false if the process is gone.
func Stat(pid int) (p Process, ok bool) {
	line, err := Read(procfs.Dir(pid) + "/stat")
	if err != nil {
		return Process{}, false
	}
	return procfs.ParseStat(line)
}

// Ancestors returns the ancestors of this process, its parent first. The first process of the machine, or of the container, is
// not among them.
func Ancestors() (pids []int) {
	for pid := os.Getppid(); pid > 1 && !slices.Contains(pids, pid); {
		pids = append(pids, pid)
		p, _ := Stat(pid)
		pid = p.PPID
	}
	return pids
}

// Children returns the child processes of a process.
func Children(pid int) (pids []int) {
	for _, tid := range procfs.Threads(pid) {
		text, _ := Read(procfs.ThreadFile(pid, tid, "children"))
		for _, word := range strings.Fields(text) {
			if child, err := strconv.Atoi(word); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}

// Arguments returns the command line of a process; nil if it has none, like a process that has exited.
func Arguments(pid int) []string {
	text, _ := Read(procfs.Dir(pid) + "/cmdline")
	if text == "" {
		return nil
	}
	return strings.Split(strings.TrimRight(text, "\x00"), "\x00")
}

// Variable returns a variable of the environment that a process was started with. The environment of another user's process
// cannot be read.
func Variable(pid int, name string) (value string, ok bool) {
	text, _ := Read(procfs.Dir(pid) + "/environ")
	for v := range strings.SplitSeq(text, "\x00") {
		if n, value, ok := strings.Cut(v, "="); ok && n == name {
			return value, true
		}
	}
	return "", false
}

// PIDs returns the IDs of the processes that are visible in /proc.
func PIDs() ([]int, error) { return procfs.Numbers("/proc") }
