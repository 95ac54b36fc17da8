package kernel

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestLegacyCallsAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, dir string, log func(...any)) {
		const junk = -1 // in a register that only the modern call reads
		a, b, d, l := dir+"/a", dir+"/b", dir+"/d", dir+"/l"
		st := new(unix.Stat_t)
		log("open", s.write(s.call(unix.SYS_OPEN, a, unix.O_CREAT|unix.O_RDWR, 0o640), "long"))
		log("creat", s.write(s.call(unix.SYS_CREAT, a, 0o600), "x"))
		log("mkdir", s.call(unix.SYS_MKDIR, d, 0o750))
		log("link", s.call(unix.SYS_LINK, a, b, junk))
		log("rename", s.call(unix.SYS_RENAME, b, d+"/b", junk))
		log("symlink", s.call(unix.SYS_SYMLINK, "a", l))
		log("readlink", s.call(unix.SYS_READLINK, l, make([]byte, 8)))
		log("stat", s.call(unix.SYS_STAT, l, st, junk), describe(st))
		log("lstat", s.call(unix.SYS_LSTAT, l, st), describe(st))
		log("access", s.call(unix.SYS_ACCESS, a, unix.X_OK), s.call(unix.SYS_CHMOD, a, 0o700), s.call(unix.SYS_ACCESS, a, unix.X_OK))
		s.must(unix.SYS_UTIMES, a, &[2]unix.Timeval{{Sec: 1}, {Sec: 2, Usec: 3}})
		s.must(unix.SYS_STAT, a, st)
		log("utimes", st.Mtim)
		s.must(unix.SYS_UTIME, a, &unix.Utimbuf{Actime: 4, Modtime: 5})
		s.must(unix.SYS_STAT, a, st)
		log("utime", st.Mtim)
		log("unlink", s.call(unix.SYS_UNLINK, a, junk), s.call(unix.SYS_UNLINK, d), s.call(unix.SYS_RMDIR, d))
		log("chown", s.call(unix.SYS_CHOWN, l, -1, -1), s.call(unix.SYS_LCHOWN, l, -1, -1))
		log(s.tree(dir, ""))

		var pipe [2]int32
		s.must(unix.SYS_PIPE, &pipe, junk)
		log("poll", s.call(unix.SYS_POLL, []unix.PollFd{{Fd: pipe[0], Events: unix.POLLIN}, {Fd: pipe[1], Events: unix.POLLOUT}}, -1))
		var reads, writes unix.FdSet
		reads.Set(int(pipe[0]))
		writes.Set(int(pipe[1]))
		log("select", s.call(unix.SYS_SELECT, pipe[1]+1, &reads, &writes, 0, &unix.Timeval{Sec: 1}), reads.IsSet(int(pipe[0])), writes.IsSet(int(pipe[1])))
		ep := s.must(unix.SYS_EPOLL_CREATE, 1)
		s.watch(ep, s.must(unix.SYS_EVENTFD, 1, junk), unix.EPOLLIN)
		log("epoll", s.call(unix.SYS_EPOLL_WAIT, ep, make([]unix.EpollEvent, 2), -1))
	})
}
