package procfs

import (
	"path/filepath"
	"slices"
	"strings"
)

// A Cgroup is the name and the directory of a control group.
type Cgroup struct {
	Name, Dir string
	V1        bool
}

// mount has the fields of host.Mount, which this package cannot import.
type mount = struct{ Root, Point, FS, Super string }

// Cgroups returns a process's control group for a controller, followed by the group's ancestors. own is the text of the process's
// /proc/PID/cgroup. If both cgroup versions are mounted, as in systemd's hybrid mode, a controller is in only one of them. The
// groups of version 1 come first if version 1 has the controller.
func Cgroups[M ~mount](controller, own string, mounts []M) (all []Cgroup) {
	for line := range strings.Lines(own) { // "4:cpu,memory:/a" in version 1, then "0::/a" in version 2
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		v1 := parts[1] != ""
		if v1 && !slices.Contains(strings.Split(parts[1], ","), controller) {
			continue
		}
		at := slices.IndexFunc(mounts, func(each M) bool {
			m := mount(each)
			return !v1 && m.FS == "cgroup2" || v1 && m.FS == "cgroup" && slices.Contains(strings.Split(m.Super, ","), controller)
		})
		if at < 0 {
			continue
		}
		// The mount may show only a subtree, as in a container.
		name, inside := strings.CutPrefix(parts[2], strings.TrimSuffix(mount(mounts[at]).Root, "/"))
		if !inside {
			name = "/"
		}
		for name = filepath.Clean("/" + name); ; name = filepath.Dir(name) {
			all = append(all, Cgroup{name, strings.TrimSuffix(mount(mounts[at]).Point+name, "/"), v1})
			if name == "/" {
				break
			}
		}
	}
	return all
}
