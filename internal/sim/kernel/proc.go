//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the files of /proc, /sys and /etc that describe a host to libraries for metrics. Computing takes no virtual time,
// so a host is always idle. Its traffic is not counted.

// mountGenerated gives a new process its view of the files.
func (p *Process) mountGenerated() {
	p.view = p.kernel.FS.NewView(p.permit)
	p.view.Mount("/proc", p.procDir())
	p.view.Mount("/sys", lazily(sysFiles))
	p.view.Mount("/dev/fd", memfs.Symlink("/proc/self/fd"))
	p.view.Mount("/etc/hostname", line(p.Host.Net.Hostname))
	p.view.Mount("/etc/os-release", fixed("NAME=Linux\nID=linux\nPRETTY_NAME=Linux\n"))
	p.view.Mount("/etc/lsb-release", fixed("DISTRIB_ID=Linux\n")) // without it, libraries run lsb_release
}

func fixed(text string) memfs.Text { return func() string { return text } }

func line(value any) memfs.Text { return func() string { return fmt.Sprintln(value) } }

// lazily returns a directory that is built for each lookup.
func lazily(build func() memfs.Tree) memfs.Dir {
	return memfs.Dir{
		Names: func() []string { return build().Names() },
		Child: func(name string) memfs.Generated { return build()[name] },
	}
}

// zeros returns a line in a format for each of some names, which are separated by spaces.
func zeros(format, names string) memfs.Text {
	return func() (text string) {
		for name := range strings.FieldsSeq(names) {
			text += fmt.Sprintf(format, name, 0)
		}
		return text
	}
}

// procDir is /proc. As on the machine of real nodes, it has the processes of all hosts.
func (p *Process) procDir() memfs.Dir {
	return memfs.Dir{
		Names: func() []string {
			names := p.procFiles().Names()
			for _, other := range p.kernel.processes {
				names = append(names, strconv.Itoa(other.PID()))
			}
			return names
		},
		Child: func(name string) memfs.Generated {
			pid, err := strconv.Atoi(name)
			if err != nil {
				return p.procFiles()[name]
			}
			for _, other := range p.kernel.processes {
				if other.PID() == pid {
					return other.ownFiles()
				}
			}
			return nil
		},
	}
}

func (p *Process) procFiles() memfs.Tree {
	h := p.Host
	return memfs.Tree{
		"self":        memfs.Symlink(strconv.Itoa(p.PID())),
		"thread-self": memfs.Symlink(fmt.Sprintf("%d/task/%[1]d", p.PID())),
		"mounts":      memfs.Symlink("self/mounts"),
		"net":         memfs.Symlink("self/net"),
		"cpuinfo":     memfs.Text(cpuInfo),
		"diskstats":   fixed("   0       1 vda 0 0 0 0 0 0 0 0 0 0 0\n"),
		"filesystems": fixed("\text4\nnodev\tproc\nnodev\tsysfs\nnodev\tcgroup2\n"),
		"loadavg":     memfs.Text(h.loadAverage),
		"meminfo":     memfs.Text(memoryInfo),
		"stat":        memfs.Text(h.statistics),
		"swaps":       fixed("Filename\tType\tSize\tUsed\tPriority\n"),
		"sys":         lazily(p.sysctls),
		"uptime":      memfs.Text(h.uptime),
		"version":     fixed("Linux version " + release + "\n"),
		"vmstat":      zeros("%s %d\n", "pgpgin pgpgout pswpin pswpout pgfault pgmajfault oom_kill"),
	}
}

func (p *Process) sysctls() memfs.Tree {
	firstPort, lastPort := netstack.EphemeralPorts()
	return memfs.Tree{
		"fs": memfs.Tree{"file-max": line(math.MaxInt64), "nr_open": line(maxDescriptors), "pipe-max-size": line(maxPipeCapacity)},
		"kernel": memfs.Tree{
			"hostname": line(p.Host.Net.Hostname), "osrelease": line(release), "ostype": line("Linux"), "pid_max": line(1 << 22),
			"random": memfs.Tree{"boot_id": line(bootID), "entropy_avail": line(256), "uuid": memfs.Text(p.newUUID)},
		},
		"net": memfs.Tree{
			"core": memfs.Tree{"somaxconn": line(netstack.MaxBacklog), "rmem_max": line(netstack.MaxBuffer), "wmem_max": line(netstack.MaxBuffer)},
			"ipv4": memfs.Tree{"ip_local_port_range": fixed(fmt.Sprintf("%d\t%d\n", firstPort, lastPort))},
			"ipv6": memfs.Tree{"bindv6only": line(0), "conf": memfs.Tree{"all": memfs.Tree{"disable_ipv6": line(0)}}},
			"unix": memfs.Tree{"max_dgram_qlen": line(p.kernel.Net.MaxQueue())},
		},
		"vm": memfs.Tree{"max_map_count": line(65530), "overcommit_memory": line(0)},
	}
}

// bootID is the same for all hosts and all their incarnations, as it is for real nodes, which share a machine.
const bootID = "01234567-89ab-4def-8123-456789abcdef"

func (p *Process) newUUID() string {
	b := make([]byte, 16)
	p.readEntropy(b)
	b[6] = b[6]&0x0f | 0x40 // version 4
	b[8] = b[8]&0x3f | 0x80 // the variant of RFC 9562
	return fmt.Sprintf("%x-%x-%x-%x-%x\n", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func cpuInfo() (text string) {
	for cpu := range cpus {
		text += fmt.Sprintf("processor\t: %d\nmodel name\t: Simulated CPU\ncpu MHz\t\t: 3000.000\n", cpu)
		text += fmt.Sprintf("physical id\t: 0\nsiblings\t: %d\ncore id\t\t: %d\ncpu cores\t: %[1]d\n\n", cpus, cpu)
	}
	return text
}

func memoryInfo() string {
	const format = "%s: %12d kB\n"
	return fmt.Sprintf(format, "MemTotal", totalMemory>>10) +
		fmt.Sprintf(format, "MemFree", freeMemory>>10) +
		fmt.Sprintf(format, "MemAvailable", freeMemory>>10) +
		zeros(format, "Buffers Cached SwapCached Active Inactive SwapTotal SwapFree Dirty Writeback Shmem Slab SReclaimable")()
}

func (h *Host) loadAverage() string {
	return fmt.Sprintf("0.00 0.00 0.00 1/%d %d\n", len(h.kernel.processes), h.kernel.pids)
}

func (h *Host) uptime() string {
	seconds := h.monotonic().Truncate(tick).Seconds()
	return fmt.Sprintf("%.2f %.2f\n", seconds, cpus*seconds)
}

func (h *Host) statistics() string {
	const format = "cpu%v 0 0 0 %d 0 0 0 0 0 0\n"
	idle := h.monotonic() / tick
	text := fmt.Sprintf(format, " ", cpus*idle)
	for cpu := range cpus {
		text += fmt.Sprintf(format, cpu, idle)
	}
	return text + fmt.Sprintf("intr 0\nctxt 0\nbtime %d\nprocesses %d\nprocs_running 1\nprocs_blocked 0\n", h.clock.Wall/time.Second, h.kernel.pids)
}

// sysFiles is /sys. Its control group is like that of a container without limits.
func sysFiles() memfs.Tree {
	allCPUs := line(fmt.Sprint("0-", cpus-1))
	cpuDir := memfs.Tree{"online": allCPUs, "possible": allCPUs, "present": allCPUs, "offline": line("")}
	for cpu := range cpus {
		topology := memfs.Tree{"core_id": line(cpu), "core_cpus_list": line(cpu), "thread_siblings_list": line(cpu), "physical_package_id": line(0)}
		cpuDir[fmt.Sprint("cpu", cpu)] = memfs.Tree{"topology": topology}
	}
	group := memfs.Tree{
		"cgroup.controllers":    line("cpuset cpu memory"),
		"cpu.max":               line("max 100000"),
		"cpu.stat":              zeros("%s %d\n", "usage_usec user_usec system_usec nr_periods nr_throttled throttled_usec"),
		"cpuset.cpus.effective": allCPUs,
		"memory.current":        line(residentMemory),
		"memory.high":           line("max"),
		"memory.max":            line("max"),
		"memory.stat":           fixed(fmt.Sprintf("anon %d\nfile 0\ninactive_file 0\nactive_file 0\n", residentMemory)),
	}
	return memfs.Tree{"devices": memfs.Tree{"system": memfs.Tree{"cpu": cpuDir}}, "fs": memfs.Tree{"cgroup": group}}
}

type mount struct {
	source, point, kind string
	magic               int64 // for statfs(2)
	parent              int   // counted from 1
}

// mounts has each file system after the one that it is mounted on.
var mounts = []mount{
	{"/dev/vda", "/", "ext4", unix.EXT4_SUPER_MAGIC, 1},
	{"proc", "/proc", "proc", unix.PROC_SUPER_MAGIC, 1},
	{"sysfs", "/sys", "sysfs", unix.SYSFS_MAGIC, 1},
	{"cgroup2", "/sys/fs/cgroup", "cgroup2", unix.CGROUP2_SUPER_MAGIC, 3},
}

func mountOf(n *memfs.Inode) mount {
	for _, m := range slices.Backward(mounts) {
		if n.IsGenerated() && strings.HasPrefix(n.Path()+"/", m.point+"/") {
			return m
		}
	}
	return mounts[0]
}

func mountTable() (text string) {
	for _, m := range mounts {
		text += fmt.Sprintf("%s %s %s rw 0 0\n", m.source, m.point, m.kind)
	}
	return text
}

func mountInfo() (text string) {
	for i, m := range mounts {
		text += fmt.Sprintf("%d %d 0:%d / %s rw - %s %s rw\n", i+1, m.parent, i+1, m.point, m.kind, m.source)
	}
	return text
}
