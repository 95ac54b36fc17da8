package host

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// The kernels of other machines, as far as they are read.
const (
	// cgroup version 2, the limit in a group above; a container's mount of
	// part of the tree.
	version2 = `
-- proc/self/cgroup --
0::/docker/abc/job/step
-- proc/self/mountinfo --
30 1 0:26 / / rw,relatime - overlay overlay rw
31 30 0:27 /docker/abc /sys/fs/cgroup ro,nosuid - cgroup2 cgroup rw
-- sys/fs/cgroup/job/step/memory.max --
max
-- sys/fs/cgroup/job/step/memory.current --
1000
-- sys/fs/cgroup/job/step/memory.events --
low 0
oom 2
oom_kill 1
-- sys/fs/cgroup/job/memory.max --
67108864
-- sys/fs/cgroup/job/memory.current --
67100000
-- sys/fs/cgroup/job/memory.stat --
anon 100000
file 66000000
inactive_file 50000000
active_file 10000000
slab_reclaimable 100000
-- sys/fs/cgroup/memory.max --
134217728
-- sys/fs/cgroup/memory.current --
67100000
-- sys/fs/cgroup/job/step/pids.max --
64
-- sys/fs/cgroup/job/step/pids.current --
64
`
	// version 1, with an empty version 2 beside it as systemd mounts it.
	hybrid = `
-- proc/self/cgroup --
8:pids:/
4:cpu,memory:/job
0::/
-- proc/self/mountinfo --
31 30 0:27 / /sys/fs/cgroup/memory\040here rw - cgroup cgroup rw,cpu,memory
32 30 0:28 / /sys/fs/cgroup/pids rw - cgroup cgroup rw,pids
33 30 0:29 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw
-- sys/fs/cgroup/memory here/job/memory.limit_in_bytes --
9223372036854771712
-- sys/fs/cgroup/memory here/job/memory.usage_in_bytes --
1000
-- sys/fs/cgroup/memory here/job/memory.oom_control --
oom_kill_disable 0
oom_kill 5
-- sys/fs/cgroup/pids/pids.max --
max
-- sys/fs/cgroup/pids/pids.current --
7
`
	version1 = `
-- proc/self/cgroup --
4:memory:/
-- proc/self/mountinfo --
31 30 0:27 / /m rw - cgroup cgroup rw,memory
-- m/memory.limit_in_bytes --
67108864
-- m/memory.usage_in_bytes --
67000000
-- m/memory.stat --
active_file 1
total_inactive_file 50000000
total_active_file 10000000
-- m/memory.oom_control --
oom_kill 5
`
	none = `
-- proc/vmstat --
nr_free_pages 1
oom_kill 9
`
)

// other has the kernel of another machine read.
func other(t *testing.T, archive string) {
	files := make(map[string]string)
	for _, f := range txtar.Parse([]byte(archive)).Files {
		files[f.Name] = string(f.Data)
	}
	elsewhere(t, files)
}

func TestGroups(t *testing.T) {
	for _, tt := range []struct {
		name         string
		files        string
		memory, pids []Group
		kills        uint64
	}{
		{"version 2", version2, []Group{{"/job", 67108864, 7000000}, {"/", 134217728, 67100000}}, []Group{{"/job/step", 64, 64}}, 1},
		{"hybrid", hybrid, nil, nil, 5},
		{"version 1", version1, []Group{{"/", 67108864, 7000000}}, nil, 5},
		{"none", none, nil, nil, 9},
	} {
		t.Run(tt.name, func(t *testing.T) {
			other(t, tt.files)
			if memory := Groups("memory"); !slices.Equal(memory, tt.memory) {
				t.Errorf("memory: %+v, want %+v", memory, tt.memory)
			}
			if pids := Groups("pids"); !slices.Equal(pids, tt.pids) {
				t.Errorf("pids: %+v, want %+v", pids, tt.pids)
			}
			if n := OOMKills(); n == nil || *n != tt.kills {
				t.Errorf("kills: %v, want %d", n, tt.kills)
			}
		})
	}
	if left := (Group{Max: 3, Used: 4}).Left(); left != 0 {
		t.Errorf("%d are left of a limit that was lowered below what is used", left)
	}
}

// FuzzGroups has /proc say anything about this process: nothing that is read of it panics,
// nor leads out of the file system that is looked at.
func FuzzGroups(f *testing.F) {
	f.Add("4:cpu,memory:/job\n0::/a/../..\n", "30 1 0:26 / /sys/fs/cgroup rw,relatime - cgroup2 cgroup rw\n")
	f.Add("0::"+strings.Repeat("/a", 50), `31 30 0:27 /docker/abc /sys\040fs ro - cgroup cgroup rw,memory`)
	f.Add("0::", " - - - - - - - ")
	f.Fuzz(func(t *testing.T, own, mounts string) {
		elsewhere(t, map[string]string{"proc/self/cgroup": own, "proc/self/mountinfo": mounts})
		for _, controller := range []string{"memory", "pids"} {
			for _, g := range groups(controller) {
				if !strings.HasPrefix(g.name, "/") || filepath.Clean(g.name) != g.name {
					t.Errorf("%q, %q: group %+v", own, mounts, g)
				}
			}
			Groups(controller)
		}
		OOMKills()
	})
}
