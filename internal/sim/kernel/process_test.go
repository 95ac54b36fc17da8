//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func (s system) clock(id int) time.Duration {
	now := new(unix.Timespec)
	s.must(unix.SYS_CLOCK_GETTIME, id, now)
	return time.Duration(now.Nano())
}

func TestDeadlinesFollowTheClockRate(t *testing.T) {
	p := newPair()
	h := p.a.process.Host
	h.SetClock(0, 0.5)
	p.Queue.At(p.Queue.Now()+40*time.Minute, func() { h.SetClock(24*time.Hour, 4) })
	before := p.a.clock(unix.CLOCK_MONOTONIC)
	expect(t, "read", p.a.receive(p.client), "timeout")
	p.expectTime(t, 50*time.Minute)
	expect(t, "by the host's clock", (p.a.clock(unix.CLOCK_MONOTONIC) - before).Truncate(time.Millisecond), time.Hour)
}

func TestCloseEndsAWait(t *testing.T) {
	p := newPair()
	p.Queue.At(time.Second, func() { p.a.must(trapPollUnblock, p.client) })
	expect(t, "wait", p.a.must(trapPollWait, p.client, 'r'), pollClosing)
}

func TestClockSteps(t *testing.T) {
	p := newPair()
	for _, c := range []struct {
		step            time.Duration
		rate            float64
		wall, monotonic time.Duration // ahead of another host, a second later
	}{
		{time.Minute, 1, time.Minute, 0},
		{-time.Minute, 2, -59 * time.Second, time.Second},
		{0, 1, time.Second, time.Second},
		{0, 0, 0, time.Second},
	} {
		p.a.process.Host.SetClock(c.step, c.rate)
		p.Queue.Sleep(time.Second)
		for _, n := range []node{p.a, start(p.a.process.Host)} {
			expect(t, "wall clock", (n.clock(unix.CLOCK_REALTIME) - p.b.clock(unix.CLOCK_REALTIME)).Round(maxSkew), c.wall)
			expect(t, "monotonic clock", n.clock(unix.CLOCK_MONOTONIC)-p.b.clock(unix.CLOCK_MONOTONIC), c.monotonic)
			expect(t, "the runtime's clock", n.body.clock.monotonic(p.Queue.Now())+n.body.clock.Wall, n.clock(unix.CLOCK_REALTIME))
		}
	}
}

func TestDefaultActionOfASignal(t *testing.T) {
	p := newPair()
	p.a.must(unix.SYS_KILL, p.b.process.PID(), unix.SIGINT)
	expect(t, "the killer of a process with a handler", p.b.process.Killer, 0)
	p.b.must(unix.SYS_RT_SIGACTION, unix.SIGINT, new([4]uint64), 0, 8)
	p.a.must(unix.SYS_KILL, p.b.process.PID(), unix.SIGINT)
	expect(t, "the killer after SIG_DFL", p.b.process.Killer, unix.SIGINT)
}

func TestSignalsToAStoppedProcess(t *testing.T) {
	p := newPair()
	for _, signal := range []syscall.Signal{unix.SIGSTOP, unix.SIGHUP, unix.SIGHUP, unix.SIGTERM} {
		p.a.must(unix.SYS_KILL, p.b.process.PID(), signal)
	}
	expect(t, "paused", p.b.body.paused, true)
	expect(t, "signals while stopped", len(p.b.body.signals), 0)
	expect(t, "the peer's read", p.a.receive(p.client), "timeout")
	p.b.process.Signal(unix.SIGCONT)
	expect(t, "paused", p.b.body.paused, false)
	expect(t, "signals", fmt.Sprint(p.b.body.signals), "[continued hangup terminated]")
	expect(t, "killer", p.b.process.Killer, unix.SIGTERM)
	expect(t, "the peer's read", p.a.receive(p.client), "")
	expect(t, "kill after the exit", p.a.call(unix.SYS_KILL, p.b.process.PID(), 0), failure(unix.ESRCH))

	p.a.process.Signal(unix.SIGSTOP)
	p.a.process.Signal(unix.SIGKILL)
	expect(t, "killer", p.a.process.Killer, unix.SIGKILL)
}

func TestUnsupported(t *testing.T) {
	p := newPair()
	for what, got := range map[string]result{
		"execve":            p.a.call(unix.SYS_EXECVE),
		"call 9999":         p.a.call(9999),
		"raw socket":        p.a.call(unix.SYS_SOCKET, unix.AF_INET, unix.SOCK_RAW),
		"urgent data":       p.a.call(unix.SYS_SENDTO, p.client, []byte("x"), unix.MSG_OOB),
		"a device":          p.a.call(unix.SYS_MKNODAT, unix.AT_FDCWD, "a", unix.S_IFCHR),
		"packets in a pipe": p.a.call(unix.SYS_PIPE2, new([2]int32), unix.O_DIRECT),
		"a corked datagram": p.a.call(unix.SYS_SENDTO, p.a.socket(unix.AF_INET, unix.SOCK_DGRAM), []byte("x"), unix.MSG_MORE),
		"a disconnect":      p.a.call(unix.SYS_CONNECT, p.client, make([]byte, unix.SizeofSockaddrInet4)),
		"SIGIO":             p.a.call(unix.SYS_FCNTL, p.client, unix.F_SETFL, unix.O_ASYNC),
		"lease":             p.a.call(unix.SYS_FCNTL, 0, unix.F_SETLEASE),
	} {
		expect(t, what, got, failure(Unsupported))
	}
	expect(t, "a call that libraries probe", p.a.call(unix.SYS_STATX), failure(unix.ENOSYS))
}

func TestLogsHaveOneOrder(t *testing.T) {
	k := newKernel(1)
	logs := []string{dataDir + "/a", dataDir + "/b"}
	var processes []*Process
	for _, log := range logs {
		processes = append(processes, must(k.NewHost(log, false).Start(Command{Dir: dataDir, Stdout: log, Stderr: log}, func(*Process, uint64) Body { return new(fakeBody) })))
	}
	k.Queue.Sleep(time.Second)
	for i := range 4 {
		processes[i%2].Print([]byte("line\n"))
	}
	for i := range 4 {
		at, _ := k.LoggedAt(logs[i%2], int64(i/2+1)*5)
		expect(t, fmt.Sprint("line ", i), at.Sub(k.Queue.Epoch), time.Second+time.Duration(i))
	}
}

func TestProcessesStartInDifferentMicroseconds(t *testing.T) {
	k := newKernel(1)
	seen := make(map[int64]bool)
	for i := range 50 {
		began := start(k.NewHost(fmt.Sprint("node-", i), false)).clock(unix.CLOCK_REALTIME)
		if skew := began - time.Duration(k.Queue.Epoch.UnixNano()); seen[began.Microseconds()] || skew > maxSkew {
			t.Errorf("node %d starts at %v", i, skew)
		}
		seen[began.Microseconds()] = true
	}
}

func TestRefusalsNameTheCall(t *testing.T) {
	expect(t, "a missing call", Refusal(unix.SYS_PTRACE), "made the system call ptrace, which the simulated kernel lacks")
	expect(t, "its arguments", Refusal(unix.SYS_MPROTECT), "made the system call mprotect with arguments that the simulated kernel does not support")
	expect(t, "the first", CallName(unix.SYS_READ), "read")
	expect(t, "no name", CallName(9999), "9999")
}

func TestDenials(t *testing.T) {
	p := newPair()
	var denied []string
	p.Denied = func(host, what string) { denied = append(denied, host+": "+what) }
	p.a.call(unix.SYS_OPENAT, unix.AT_FDCWD, "missing", 0)
	p.a.call(unix.SYS_OPENAT, p.a.open("/proc", 0), "kallsyms", 0)
	p.a.call(unix.SYS_SOCKET, unix.AF_NETLINK, unix.SOCK_RAW)
	p.a.keepAlive(p.client)
	p.b.setOption(p.server, unix.IPPROTO_TCP, unix.TCP_CORK, 1)
	p.b.call(unix.SYS_SETSOCKOPT, p.b.socket(unix.AF_INET, unix.SOCK_DGRAM), unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, make([]byte, 8), 8)
	expect(t, "denials", strings.Join(denied, "; "), "a: the file /proc/kallsyms; a: netlink; b: the socket option 3 of level 6; b: joining a multicast group")
}

func TestSocketsOfTheMachineAreDenied(t *testing.T) {
	name := filepath.Join(t.TempDir(), "s")
	if err := unix.Mknod(name, unix.S_IFSOCK|0o600, 0); err != nil {
		t.Fatal(err)
	}
	p := newPair()
	var denied []string
	p.Denied = func(_, what string) { denied = append(denied, what) }
	p.a.call(unix.SYS_FACCESSAT, unix.AT_FDCWD, name, 0)
	p.a.call(unix.SYS_FACCESSAT, unix.AT_FDCWD, name+"-missing", 0)
	expect(t, "denials", strings.Join(denied, "; "), "the file "+name)
}

func TestWhatTheModelLacksIsNamed(t *testing.T) {
	listen := func(p *pair, backlog int) result {
		fd := p.a.socket(unix.AF_INET, unix.SOCK_STREAM)
		p.a.setOption(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
		p.a.must(unix.SYS_BIND, fd, sockaddr("127.0.0.1", 8080))
		return p.a.must(unix.SYS_LISTEN, fd, backlog)
	}
	for want, ask := range map[string]func(p *pair){
		"": func(p *pair) { // Linux would answer the same
			p.a.call(unix.SYS_OPENAT, unix.AT_FDCWD, "/proc/self/fd/99", 0)
			p.a.call(unix.SYS_OPENAT, unix.AT_FDCWD, "/dev/shm/missing", 0)
			p.a.call(unix.SYS_IOCTL, 1, unix.TIOCGWINSZ, new(unix.Winsize))
			p.a.call(unix.SYS_FCHOWN, 1, p.uid, -1)
		},
		"the file /proc/self/maps":          func(p *pair) { p.a.call(unix.SYS_OPENAT, unix.AT_FDCWD, "//proc/self/maps", 0) },
		"new directories in /proc and /sys": func(p *pair) { p.a.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "/sys/fs/cgroup/a", 0) },
		"the ioctl 0x8912":                  func(p *pair) { p.a.call(unix.SYS_IOCTL, p.client, unix.SIOCGIFCONF) },
		"the owners of files":               func(p *pair) { p.a.call(unix.SYS_FCHOWN, 1, -1, p.gid+1) },
		"the socket option 2 of level 6": func(p *pair) {
			p.a.call(unix.SYS_GETSOCKOPT, p.client, unix.IPPROTO_TCP, unix.TCP_MAXSEG, new(int32), new(uint32(4)))
		},
		"the socket option 18 of level 1": func(p *pair) { p.a.setOption(p.client, unix.SOL_SOCKET, unix.SO_RCVLOWAT, 2) },
		"load balancing with SO_REUSEPORT": func(p *pair) {
			listen(p, 1)
			listen(p, 1)
		},
		"the limit of a listener's backlog": func(p *pair) {
			listen(p, 1)
			p.addr = sockaddr("127.0.0.1", 8080)
			for range 3 {
				p.dial(p.a)
			}
		},
	} {
		p := newPair()
		var denied string
		p.Denied = func(_, what string) { denied += what }
		ask(p)
		expect(t, "denied", denied, want)
	}
}
