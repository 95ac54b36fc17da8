//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func (s system) readFile(name string) string {
	fd := s.open(name, unix.O_RDONLY)
	defer s.must(unix.SYS_CLOSE, fd)
	return s.read(fd)
}

func (s system) readLink(name string) string {
	b := make([]byte, unix.PathMax)
	return string(b[:s.must(unix.SYS_READLINKAT, unix.AT_FDCWD, name, b)])
}

// field returns the word that follows a key in a file.
func (s system) field(name, key string) string {
	_, rest, _ := strings.Cut(s.readFile(name), key)
	return strings.Fields(rest)[0]
}

func TestProcAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, dir string, log func(...any)) {
		for _, name := range []string{"loadavg", "uptime", "self/stat", "self/statm", "thread-self/stat"} {
			log(name, len(strings.Fields(s.readFile("/proc/"+name))))
		}
		log("self", s.readLink("/proc/self") == s.must(unix.SYS_GETPID).String())
		info := new(unix.Sysinfo_t)
		s.must(unix.SYS_SYSINFO, info)
		log("memory", s.field("/proc/self/../meminfo", "MemTotal:") == fmt.Sprint(info.Totalram>>10))
		limit := new(unix.Rlimit)
		s.must(unix.SYS_GETRLIMIT, unix.RLIMIT_NOFILE, limit)
		log("limit", s.field("/proc/self/limits", "Max open files") == fmt.Sprint(limit.Cur))
		fs := new(unix.Statfs_t)
		log("statfs", s.call(unix.SYS_STATFS, "/proc", fs), fs.Type)

		file := s.open(dir+"/a", unix.O_CREAT|unix.O_WRONLY)
		s.write(file, "opened again")
		log(s.readFile(fmt.Sprint("/dev/fd/", file)))
		for _, fd := range []result{file, s.must(unix.SYS_EPOLL_CREATE1, 0), s.must(unix.SYS_EVENTFD2, 0, 0)} {
			name := fmt.Sprint("/proc/self/fd/", fd)
			log(path.Base(s.readLink(name)), s.call(unix.SYS_CLOSE, fd), s.call(unix.SYS_FACCESSAT, unix.AT_FDCWD, name, 0))
		}
	})
}

func TestProcFollowsTheSimulation(t *testing.T) {
	p := newPair()
	uptime := p.a.open("/proc/uptime", 0)
	expect(t, "uptime", p.a.read(uptime), "3600.01 14400.04\n")
	p.Queue.Sleep(time.Second)
	p.a.must(unix.SYS_LSEEK, uptime, 0, 0)
	expect(t, "uptime, read again", p.a.read(uptime), "3601.01 14404.04\n")
	p.b.process.Host.SetClock(time.Hour, 1)
	expect(t, "boot time after a step", p.b.field("/proc/stat", "btime"), fmt.Sprint(p.Queue.Epoch.Unix()))
	expect(t, "descriptors, with that of the listing", strings.Count(p.a.tree("/proc/self/fd", ""), "\n"), 6)
	expect(t, "all of /sys", strings.Count(p.a.tree("/sys", ""), "core_id"), cpus)
	set := new(unix.CPUSet)
	p.a.must(unix.SYS_SCHED_GETAFFINITY, 0, 128, set)
	expect(t, "CPUs", strings.Count(p.a.readFile("/proc/cpuinfo"), "processor"), set.Count())

	other := fmt.Sprint("/proc/", p.b.process.PID(), "/status")
	p.b.process.Signal(unix.SIGSTOP)
	expect(t, "a stopped process", p.a.field(other, "State:"), "T")
	p.b.process.Signal(unix.SIGKILL)
	expect(t, "a dead one", p.a.call(unix.SYS_OPENAT, unix.AT_FDCWD, other, 0), failure(unix.ENOENT))
}

func TestProcIsReadOnly(t *testing.T) {
	n := newPair().a
	for what, got := range map[string]result{
		"write":    n.call(unix.SYS_OPENAT, unix.AT_FDCWD, "/proc/stat", unix.O_WRONLY|unix.O_CREAT),
		"truncate": n.call(unix.SYS_TRUNCATE, "/proc/stat", 0),
		"create":   n.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "/sys/fs/cgroup/a", 0),
		"remove":   n.call(unix.SYS_UNLINKAT, unix.AT_FDCWD, "/dev/fd", 0),
		"rename":   n.call(unix.SYS_RENAMEAT, unix.AT_FDCWD, "/proc", unix.AT_FDCWD, "a"),
	} {
		expect(t, what, got, failure(unix.EROFS))
	}
}
