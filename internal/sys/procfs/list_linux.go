package procfs

import (
	"os"
	"strconv"
)

// Dir returns the /proc directory of a process. For this process it returns /proc/self, which is right even if /proc belongs to
// another PID namespace.
func Dir(pid int) string {
	if pid == os.Getpid() {
		return "/proc/self"
	}
	return "/proc/" + strconv.Itoa(pid)
}

// Threads returns the ids of the threads of a process; nil if it is gone.
func Threads(pid int) []int {
	ids, _ := Numbers(Dir(pid) + "/task")
	return ids
}

// ThreadFile returns the path of a file of a thread, such as "stat".
func ThreadFile(pid, tid int, name string) string {
	return Dir(pid) + "/task/" + strconv.Itoa(tid) + "/" + name
}

// Numbers returns the names in a directory that are numbers.
func Numbers(name string) ([]int, error) {
	d, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, _ := d.Readdirnames(-1)
	var all []int
	for _, name := range names {
		if n, err := strconv.Atoi(name); err == nil {
			all = append(all, n)
		}
	}
	return all, nil
}
