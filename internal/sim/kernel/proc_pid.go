//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"fmt"
	"path"
	"strconv"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the directory /proc/PID. A process has one thread there. Files with addresses, such as maps, are left out.

func (p *Process) ownFiles() memfs.Tree {
	files := p.threadFiles()
	files["task"] = memfs.Tree{strconv.Itoa(p.PID()): lazily(p.threadFiles)}
	return files
}

func (p *Process) threadFiles() memfs.Tree {
	return memfs.Tree{
		"cgroup":        line("0::/"),
		"cmdline":       nulTerminated(p.command.Args),
		"comm":          line(p.name()),
		"cpuset":        line("/"),
		"cwd":           linkTo(p.dir),
		"environ":       nulTerminated(p.command.Env),
		"exe":           memfs.Symlink(cmp.Or(p.command.Executable, deleted)),
		"fd":            memfs.Dir{Names: p.descriptorNames, Child: p.descriptorLink},
		"gid_map":       line(identityMap),
		"io":            zeros("%s: %d\n", "rchar wchar syscr syscw read_bytes write_bytes cancelled_write_bytes"),
		"limits":        memfs.Text(limits),
		"mountinfo":     memfs.Text(mountInfo),
		"mounts":        memfs.Text(mountTable),
		"net":           lazily(p.Host.netFiles),
		"oom_score_adj": line(0),
		"root":          memfs.Symlink("/"),
		"stat":          memfs.Text(p.statistics),
		"statm":         memfs.Text(memoryPages),
		"status":        memfs.Text(p.status),
		"uid_map":       line(identityMap),
	}
}

// identityMap says that the process is not in a user namespace.
const identityMap = "         0          0 4294967295"

func nulTerminated(words []string) memfs.Text {
	return func() (text string) {
		for _, word := range words {
			text += word + "\x00"
		}
		return text
	}
}

// deleted ends the target of a link to a file without a name.
const deleted = "(deleted)"

func linkTo(n *memfs.Inode) memfs.MagicLink {
	if n.Links() == 0 {
		return memfs.MagicLink{Target: n.LastPath() + " " + deleted, To: n}
	}
	return memfs.MagicLink{Target: n.Path(), To: n}
}

func (p *Process) descriptorNames() (names []string) {
	for fd, d := range p.descriptors {
		if d != nil {
			names = append(names, strconv.Itoa(fd))
		}
	}
	return names
}

func (p *Process) descriptorLink(name string) memfs.Generated {
	fd, err := strconv.Atoi(name)
	d := p.descriptor(fd)
	if err != nil || d == nil {
		return nil
	}
	n := p.inodeOf(d.description)
	var target string
	switch {
	case !n.IsAnonymous():
		return linkTo(n)
	case n.Is(unix.S_IFIFO):
		target = fmt.Sprintf("pipe:[%d]", n.Number)
	case n.Is(unix.S_IFSOCK):
		target = fmt.Sprintf("socket:[%d]", n.Number)
	case d.epoll != nil:
		target = "anon_inode:[eventpoll]"
	case d.inotify != nil:
		target = "anon_inode:inotify"
	case d.counter != nil && d.counter.timer != nil:
		target = "anon_inode:[timerfd]"
	default:
		target = "anon_inode:[eventfd]"
	}
	return memfs.MagicLink{Target: target, To: n}
}

func (p *Process) name() string {
	const maxLength = 15
	name := path.Base(p.command.Executable)
	return name[:min(len(name), maxLength)]
}

func (p *Process) state() string {
	if p.stopped {
		return "T (stopped)"
	}
	return "R (running)"
}

func (p *Process) statistics() string {
	// By the numbers of proc_pid_stat(5).
	fields := [53]any{
		1:  p.PID(),
		2:  "(" + p.name() + ")",
		3:  p.state()[:1],
		4:  1,       // the parent
		5:  p.PID(), // the group
		6:  p.PID(), // the session
		8:  -1,      // no terminal
		18: 20,      // the priority
		20: 1,       // threads
		22: int64(p.started / tick),
		23: residentMemory,
		24: residentMemory / memfs.MemoryPage,
		25: uint64(unix.RLIM_INFINITY),
	}
	for i := range fields {
		if fields[i] == nil {
			fields[i] = 0
		}
	}
	return fmt.Sprintln(fields[1:]...)
}

func memoryPages() string {
	return fmt.Sprintf("%d %[1]d 0 0 0 %[1]d 0\n", residentMemory/memfs.MemoryPage)
}

func (p *Process) status() string {
	text := fmt.Sprintf("Name:\t%s\nUmask:\t%04o\nState:\t%s\n", p.name(), p.umask, p.state())
	text += fmt.Sprintf("Tgid:\t%d\nPid:\t%[1]d\nPPid:\t1\nTracerPid:\t0\n", p.PID())
	text += fmt.Sprintf("Uid:\t%d\t%[1]d\t%[1]d\t%[1]d\n", p.kernel.uid)
	text += fmt.Sprintf("Gid:\t%d\t%[1]d\t%[1]d\t%[1]d\n", p.kernel.gid)
	for _, name := range []string{"VmPeak", "VmSize", "VmHWM", "VmRSS", "RssAnon", "VmData"} {
		text += fmt.Sprintf("%s:\t%8d kB\n", name, residentMemory>>10)
	}
	text += zeros("%s:\t%8d kB\n", "RssFile RssShmem VmSwap")()
	text += fmt.Sprintf("Threads:\t1\nCpus_allowed:\t%x\nCpus_allowed_list:\t0-%d\n", 1<<cpus-1, cpus-1)
	return text + "voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n"
}

// resources are those of getrlimit(2), in the order of their numbers.
var resources = []struct{ name, unit string }{
	{"cpu time", "seconds"}, {"file size", "bytes"}, {"data size", "bytes"}, {"stack size", "bytes"},
	{"core file size", "bytes"}, {"resident set", "bytes"}, {"processes", "processes"}, {"open files", "files"},
	{"locked memory", "bytes"}, {"address space", "bytes"}, {"file locks", "locks"}, {"pending signals", "signals"},
	{"msgqueue size", "bytes"}, {"nice priority", ""}, {"realtime priority", ""}, {"realtime timeout", "us"},
}

func limits() string {
	const format = "%-25s %-20s %-20s %-10s\n"
	text := fmt.Sprintf(format, "Limit", "Soft Limit", "Hard Limit", "Units")
	for number, r := range resources {
		limit := "unlimited"
		if number == unix.RLIMIT_NOFILE {
			limit = strconv.Itoa(maxDescriptors)
		}
		text += fmt.Sprintf(format, "Max "+r.name, limit, limit, r.unit)
	}
	return text
}
