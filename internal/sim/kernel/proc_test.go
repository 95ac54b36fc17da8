//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"path"
	"regexp"
	"slices"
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

func TestDescriptorsReopenAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, dir string, log func(...any)) {
		file := s.open(dir+"/a", unix.O_CREAT|unix.O_WRONLY)
		s.remove(dir + "/a")
		w, r := piped(s, channelKind{})
		a, b := paired(s, channelKind{family: unix.AF_UNIX, kind: unix.SOCK_STREAM})
		s.write(file, "deleted")
		s.write(w, "piped")
		log(path.Base(s.readLink(fmt.Sprint("/proc/self/fd/", file))))
		inodes := make(map[uint64]bool)
		for _, fd := range []result{file, r, w, a, b, s.must(unix.SYS_EVENTFD2, 0, 0)} {
			defer s.must(unix.SYS_CLOSE, fd)
			name := fmt.Sprint("/proc/self/fd/", fd)
			var byName, direct unix.Stat_t
			s.must(unix.SYS_NEWFSTATAT, unix.AT_FDCWD, name, &byName, 0)
			s.must(unix.SYS_FSTAT, fd, &direct)
			inodes[direct.Ino] = true
			log(byName.Ino == direct.Ino, len(inodes), strings.Contains(s.readLink(name), fmt.Sprintf(":[%d]", direct.Ino)))
			if again := s.call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_NONBLOCK); again >= 0 {
				log(s.read(again), s.call(unix.SYS_CLOSE, again))
			} else {
				log(direct.Mode&unix.S_IFMT == unix.S_IFSOCK && again == failure(unix.ENXIO)) // releases differ for an eventfd
			}
		}
	})
}

// row returns the fields of a socket's line in a table of /proc/net.
func (s system) row(table string, fd result) []string {
	st := new(unix.Stat_t)
	s.must(unix.SYS_FSTAT, fd, st)
	file := s.open("/proc/net/"+table, 0)
	defer s.must(unix.SYS_CLOSE, file)
	var text strings.Builder
	for more := s.read(file); more != ""; more = s.read(file) {
		text.WriteString(more)
	}
	for line := range strings.Lines(text.String()) {
		if fields := strings.Fields(line); slices.Contains(fields[6:], fmt.Sprint(st.Ino)) {
			return fields
		}
	}
	return nil
}

func TestSocketTablesAgainstLinux(t *testing.T) {
	needIPv6(t)
	t.Chdir(t.TempDir())
	likeLinux(t, func(s system, _ string, log func(...any)) {
		for _, c := range []struct {
			table        string
			family, kind int
		}{
			{"tcp", unix.AF_INET, unix.SOCK_STREAM}, {"tcp6", unix.AF_INET6, unix.SOCK_STREAM},
			{"udp", unix.AF_INET, unix.SOCK_DGRAM}, {"udp6", unix.AF_INET6, unix.SOCK_DGRAM}, {"unix", unix.AF_UNIX, unix.SOCK_STREAM},
		} {
			fd, addr := s.bound(c.family, c.kind, "listener")
			s.call(unix.SYS_LISTEN, fd, 1)
			var row []string
			for i := 0; row == nil && i < 10; i++ { // Linux may skip a line when other processes close sockets
				row = s.row(c.table, fd)
			}
			if c.family == unix.AF_UNIX {
				log(row[1:6], row[7:])
			} else {
				port := fmt.Sprintf(":%X", addr[2:4])
				log(c.table, strings.TrimSuffix(row[1], port), row[2:5], row[7])
			}
			s.must(unix.SYS_CLOSE, fd)
		}
		for _, name := range []string{"kernel/random/boot_id", "kernel/random/uuid", "net/ipv4/ip_local_port_range"} {
			log(regexp.MustCompile(`[0-9a-f]+`).ReplaceAllString(s.readFile("/proc/sys/"+name), "0"))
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
