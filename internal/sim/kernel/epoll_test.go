//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/search/vary"
)

func (s system) watch(ep, fd result, events uint32) result {
	return s.call(unix.SYS_EPOLL_CTL, ep, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events})
}

// nextEvent waits for up to some milliseconds, and returns the events of one descriptor, 0 or an error.
func (s system) nextEvent(ep result, timeout int) result {
	events := make([]unix.EpollEvent, 1)
	if count := s.call(unix.SYS_EPOLL_PWAIT, ep, events, timeout); count <= 0 {
		return count
	}
	return result(events[0].Events)
}

func counted(n uint64) string { return string(binary.LittleEndian.AppendUint64(nil, n)) }

func TestEpollAgainstLinux(t *testing.T) {
	eachSeed(t, 30, func(t *testing.T, seed uint64) {
		likeLinux(t, func(s system, _ string, log func(...any)) {
			r := rand.New(rand.NewPCG(seed, 0))
			ep := s.must(unix.SYS_EPOLL_CREATE1, 0)
			var ends [2]int32
			s.must(unix.SYS_SOCKETPAIR, unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0, &ends)
			fds := []result{
				result(ends[0]), result(ends[1]),
				s.must(unix.SYS_EVENTFD2, 0, unix.EFD_NONBLOCK), s.must(unix.SYS_EVENTFD2, 1, unix.EFD_NONBLOCK|unix.EFD_SEMAPHORE),
			}
			for step := range 200 {
				i := r.IntN(len(fds))
				switch verb := oneOf(r, "control", "write", "read", "wait", "poll"); {
				case step == 150:
					log("close", i, s.call(unix.SYS_CLOSE, fds[i]))
					fds[i] = -1
				case verb == "control":
					op := oneOf(r, unix.EPOLL_CTL_ADD, unix.EPOLL_CTL_ADD, unix.EPOLL_CTL_MOD, unix.EPOLL_CTL_MOD, unix.EPOLL_CTL_DEL)
					events := oneOf[uint32](r, unix.EPOLLIN, unix.EPOLLOUT, unix.EPOLLIN|unix.EPOLLOUT|unix.EPOLLRDHUP)
					events |= oneOf[uint32](r, 0, unix.EPOLLET, unix.EPOLLONESHOT)
					log(verb, i, op, events, s.call(unix.SYS_EPOLL_CTL, ep, op, fds[i], &unix.EpollEvent{Events: events, Fd: int32(i), Pad: int32(step)}))
				case verb == "write":
					log(verb, i, s.write(fds[i], counted(oneOf[uint64](r, 1, 1, 2, maxCounter, math.MaxUint64))))
				case verb == "read":
					log(verb, i, strconv.Quote(s.read(fds[i])))
				case verb == "poll":
					log(verb, s.call(unix.SYS_PPOLL, []unix.PollFd{{Fd: int32(ep), Events: unix.POLLIN}}, new(unix.Timespec)) > 0)
				default:
					events := make([]unix.EpollEvent, len(fds))
					events = events[:s.must(unix.SYS_EPOLL_PWAIT, ep, events, 0)]
					slices.SortFunc(events, func(a, b unix.EpollEvent) int { return cmp.Compare(a.Fd, b.Fd) }) // the order is not specified
					log(verb, events)
				}
			}
			for _, fd := range append(fds, ep) {
				s.call(unix.SYS_CLOSE, fd)
			}
		})
	})
}

func TestEpollCornersAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, dir string, log func(...any)) {
		outer, inner := s.must(unix.SYS_EPOLL_CREATE1, 0), s.must(unix.SYS_EPOLL_CREATE1, 0)
		log("a file", s.watch(outer, s.open(dir, 0), unix.EPOLLIN))
		log("loops", s.watch(outer, outer, 0), s.watch(outer, inner, unix.EPOLLIN), s.watch(inner, outer, 0))
		log("read and write", s.read(outer), s.write(outer, counted(1)))
		first, second := s.must(unix.SYS_EVENTFD2, 1, 0), s.must(unix.SYS_EVENTFD2, 0, 0)
		log("nested", s.nextEvent(outer, 0), s.watch(inner, first, unix.EPOLLIN), s.nextEvent(outer, 0))
		s.watch(inner, second, unix.EPOLLOUT)
		log("in turn", s.nextEvent(inner, 0), s.nextEvent(inner, 0), s.nextEvent(inner, 0))
		for _, fd := range []result{second, first, s.must(unix.SYS_DUP, first)} {
			log("closed", s.call(unix.SYS_CLOSE, fd), s.nextEvent(inner, 0))
		}
	})
}

func TestWaitsEndWithTheirEvent(t *testing.T) {
	for name, wait := range map[string]func(n node, ep result) bool{
		"epoll": func(n node, ep result) bool { return n.nextEvent(ep, -1) == unix.EPOLLIN },
		"Go's poller": func(n node, ep result) bool {
			return n.call(trapPollOpen, ep) == 0 && n.call(trapPollWait, ep, 'r') == pollReady
		},
		"poll": func(n node, ep result) bool {
			return n.call(unix.SYS_PPOLL, []unix.PollFd{{Fd: int32(ep), Events: unix.POLLIN}}) == 1
		},
		"select": func(n node, ep result) bool {
			var set unix.FdSet
			set.Set(int(ep))
			return n.call(unix.SYS_PSELECT6, ep+1, &set) == 1
		},
		"a busy loop": func(n node, ep result) bool {
			for range 100_000 {
				if n.nextEvent(ep, 0) != 0 {
					return true
				}
			}
			return false
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair()
			ep := p.b.must(unix.SYS_EPOLL_CREATE1, 0)
			p.b.watch(ep, p.server, unix.EPOLLIN)
			p.Queue.At(100*time.Millisecond, func() { p.a.write(p.client, "x") })
			expect(t, "ready", wait(p.b, ep), true)
			p.expectTime(t, 100*time.Millisecond)
		})
	}
}

func TestEpollTimeout(t *testing.T) {
	p := newPair()
	ep := p.a.must(unix.SYS_EPOLL_CREATE1, 0)
	p.Queue.At(time.Second, func() { p.a.process.Host.SetClock(0, 2) })
	expect(t, "wait", p.a.nextEvent(ep, 5000), 0)
	p.expectTime(t, 3*time.Second)
	p.Queue.Vary(vary.Odds{vary.Interrupt: 1})
	expect(t, "an interrupted wait", p.a.nextEvent(ep, 5000), failure(unix.EINTR))
	expect(t, "no wait", p.a.nextEvent(ep, 0), 0)
}

func TestTimerfd(t *testing.T) {
	p := newPair()
	fd := p.a.must(unix.SYS_TIMERFD_CREATE, unix.CLOCK_REALTIME, 0)
	p.a.must(unix.SYS_TIMERFD_SETTIME, fd, 0, &unix.ItimerSpec{Value: unix.Timespec{Sec: 2}, Interval: unix.Timespec{Sec: 1}})
	expect(t, "the first expiration", p.a.read(fd), counted(1))
	p.expectTime(t, 2*time.Second)
	p.a.must(unix.SYS_CLOCK_NANOSLEEP, unix.CLOCK_REALTIME, unix.TIMER_ABSTIME, new(timespec(p.a.clock(unix.CLOCK_REALTIME)+3500*time.Millisecond)))
	expect(t, "missed ones", p.a.read(fd), counted(3))

	var old unix.ItimerSpec
	p.a.must(unix.SYS_TIMERFD_SETTIME, fd, unix.TFD_TIMER_ABSTIME, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(p.a.clock(unix.CLOCK_REALTIME) + time.Hour))}, &old)
	expect(t, "the time that was left", time.Duration(old.Value.Nano()).Round(time.Millisecond), 500*time.Millisecond)
	p.Queue.At(time.Minute, func() { p.a.process.Host.SetClock(time.Hour, 1) })
	expect(t, "after a step of the clock", p.a.receive(fd), counted(1))
	p.expectTime(t, time.Minute)
	expect(t, "without an interval", p.a.receive(fd), "timeout")
}
