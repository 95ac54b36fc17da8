package load

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
)

// read takes a reading of this process, the processes in others, and all their descendants. ok is false if the kernel keeps no
// scheduler statistics.
func read(others []int) (r reading, ok bool) {
	r = reading{threads: make(map[int]thread), parents: make(map[int]int), quotas: quotas(), ioStalled: ioStalled()}
	for _, pid := range append([]int{os.Getpid()}, others...) {
		r.add(pid, 0)
	}
	return r, r.threads[os.Getpid()].ran > 0
}

// add adds a process and its descendants, unless it is known or gone.
func (r *reading) add(pid, parent int) {
	if _, known := r.parents[pid]; known {
		return
	}
	for _, tid := range procfs.Threads(pid) {
		file := func(name string) string {
			text, _ := host.Read(procfs.ThreadFile(pid, tid, name)) // it may have exited
			return text
		}
		counts := strings.Fields(file("schedstat")) // nanoseconds on a CPU, nanoseconds in the run queue, and time slices
		if len(counts) < 2 {
			continue
		}
		stat, _ := procfs.ParseStat(file("stat"))
		r.parents[pid] = parent
		r.threads[tid] = thread{pid: pid, ran: time.Duration(number(counts[0])), waited: time.Duration(number(counts[1])), blocked: stat.State == "D"}
		for _, child := range strings.Fields(file("children")) {
			r.add(int(number(child)), pid)
		}
	}
}

// mounts is read once, because control groups stay where they are mounted.
var mounts = sync.OnceValues(host.Mounts)

// quotas reads the throttling of this process's control group and of its ancestors.
func quotas() map[string]throttling {
	own, _ := host.Read("/proc/self/cgroup")
	mounted, _ := mounts()
	all := make(map[string]throttling)
	for _, g := range procfs.Cgroups("cpu", own, mounted) {
		all[g.Dir] = readThrottling(g)
	}
	return all
}

// readThrottling reads the counters of one group. They are zero if it has no quota.
func readThrottling(g procfs.Cgroup) throttling {
	const defaultPeriod = 100 * time.Millisecond
	key, unit, file := "throttled_usec", time.Microsecond, "/cpu.max" // "QUOTA PERIOD"
	if g.V1 {
		key, unit, file = "throttled_time", time.Nanosecond, "/cpu.cfs_period_us"
	}
	periods, _ := host.Field(g.Dir+"/cpu.stat", "nr_throttled")
	if periods == 0 {
		return throttling{}
	}
	sum, _ := host.Field(g.Dir+"/cpu.stat", key)
	text, _ := host.Read(g.Dir + file)
	text = strings.TrimSpace(text)
	period := time.Duration(number(text[strings.LastIndexByte(text, ' ')+1:])) * time.Microsecond
	return throttling{sum: time.Duration(sum) * unit, periods: time.Duration(periods) * cmp.Or(period, defaultPeriod)}
}

func ioStalled() time.Duration {
	text, _ := host.Read("/proc/pressure/io") // "some avg10=0.00 avg60=0.00 avg300=0.00 total=12", in microseconds
	line, _, _ := strings.Cut(text, "\n")
	_, total, ok := strings.Cut(line, "total=")
	if !ok {
		return -1
	}
	return time.Duration(number(total)) * time.Microsecond
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}
