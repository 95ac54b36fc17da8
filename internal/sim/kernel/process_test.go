//go:build linux && amd64

package kernel

import (
	"fmt"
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
		"execve":      p.a.call(unix.SYS_EXECVE),
		"call 9999":   p.a.call(9999),
		"raw socket":  p.a.call(unix.SYS_SOCKET, unix.AF_INET, unix.SOCK_RAW),
		"urgent data": p.a.call(unix.SYS_SENDTO, p.client, []byte("x"), unix.MSG_OOB),
		"lease":       p.a.call(unix.SYS_FCNTL, 0, unix.F_SETLEASE),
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
