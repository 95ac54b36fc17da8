package host

import (
	"sync"

	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A Group is a control group that this process is in, and that has a limit.
type Group struct {
	Name      string // as this process sees it: "/user.slice"
	Max, Used uint64 // bytes, or processes with their threads
}

// Left is how much of the limit is not used.
func (g Group) Left() uint64 { return g.Max - min(g.Max, g.Used) }

// Groups returns the control groups that limit the "memory" or the "pids" of this process: its own group first, then that group's
// ancestors. All of the limits apply. Memory that the kernel reclaims on demand, such as the page cache, does not count as used.
func Groups(controller string) (limited []Group) {
	const none = 1 << 60 // version 1 has no word for "no limit", only a huge number
	for _, g := range groups(controller) {
		limit, usage := controller+".max", controller+".current"
		if g.v1 && controller == "memory" {
			limit, usage = "memory.limit_in_bytes", "memory.usage_in_bytes"
		}
		most, limits := Number(g.dir + "/" + limit)
		if !limits || most >= none {
			continue
		}
		used, _ := Number(g.dir + "/" + usage)
		if controller == "memory" {
			used -= min(used, g.reclaimable())
		}
		limited = append(limited, Group{g.name, most, used})
	}
	return limited
}

// OOMKills returns how many processes the kernel has killed for lack of memory, in this process's control group if kills are
// counted there, and otherwise on the machine. It returns nil if kills are not counted at all.
func OOMKills() *uint64 {
	if simulated.On {
		return nil
	}
	for _, g := range groups("memory") {
		name := "/memory.events"
		if g.v1 {
			name = "/memory.oom_control"
		}
		if n, ok := Field(g.dir+name, "oom_kill"); ok {
			return &n
		}
	}
	if n, ok := Field("/proc/vmstat", "oom_kill"); ok {
		return &n
	}
	return nil
}

// A group is the name and the directory of a control group.
type group struct {
	name, dir string
	v1        bool
}

// mounted returns the mounts of control groups. They do not change, so they are read once.
var mounted = sync.OnceValues(func() ([]Mount, error) { return mounts("cgroup") })

// groups returns this process's control group for a controller, followed by the group's ancestors.
func groups(controller string) (all []group) {
	own, _ := Read("/proc/self/cgroup")
	mounts, _ := mounted()
	for _, g := range procfs.Cgroups(controller, own, mounts) {
		all = append(all, group{g.Name, g.Dir, g.V1})
	}
	return all
}

// reclaimable returns how much of a group's memory the kernel reclaims on demand. The kernel's usage figure includes that memory.
func (g group) reclaimable() (bytes uint64) {
	of := ""
	if g.v1 { // in version 1, only the total_ counters include the groups below
		of = "total_"
	}
	text, _ := Read(g.dir + "/memory.stat")
	for _, name := range []string{"active_file", "inactive_file", "slab_reclaimable"} {
		n, _ := field(text, of+name)
		bytes += n
	}
	return bytes
}
