//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file has the clocks of hosts.

// uptime is the monotonic clock at the start.
const uptime = time.Hour

// A Clock maps virtual time to the clocks of a host.
type Clock struct {
	Since, Base time.Duration // a virtual time, and the monotonic clock at that time
	Rate        float64
	Wall        time.Duration // the Unix time minus the monotonic clock
}

func (k *Kernel) trueClock() Clock {
	return Clock{Base: uptime, Rate: 1, Wall: time.Duration(k.Queue.Epoch.UnixNano()) - uptime}
}

func (c Clock) monotonic(now time.Duration) time.Duration {
	return c.Base + time.Duration(float64(now-c.Since)*c.Rate)
}

// virtual returns a time at which the monotonic clock has just passed a value.
func (c Clock) virtual(monotonic time.Duration) time.Duration {
	return c.Since + time.Duration(min(float64(monotonic-c.Base)/c.Rate, float64(sched.Never))) + time.Microsecond
}

// SetClock sets the sum of the steps of the host's wall clock, and the rate of all its clocks. The rate 0 is like 1, but
// also discards the time that the wall clock has gained or lost by earlier rates.
func (h *Host) SetClock(step time.Duration, rate float64) {
	now := h.kernel.Queue.Now()
	c := Clock{Since: now, Base: h.clock.monotonic(now), Rate: rate, Wall: h.clock.Wall + step - h.step}
	if rate == 0 {
		truth := h.kernel.trueClock()
		c.Rate = 1
		c.Wall = truth.monotonic(now) + truth.Wall + h.skew + step - c.Base
	}
	h.clock, h.step = c, step
	for _, p := range h.kernel.processes {
		if p.Host == h {
			p.Body.SetClock(c)
			p.wakePollers()
		}
	}
}

// Programs seed their random numbers with the time at which they start, and real ones do not start together. So each host's wall
// clock is a little ahead of the true one.

// maxSkew is half of the least latency, so no message arrives before it was sent.
const maxSkew = 100 * time.Microsecond

// skewBy sets the host's wall clock ahead, from its next process on.
func (h *Host) skewBy(d time.Duration) {
	h.skew += d
	h.clock.Wall += d
}

// firstSkew returns a fraction of a microsecond that differs for the first thousand hosts. Processes run at whole microseconds.
func firstSkew(host int) time.Duration {
	const stride = 37 // it has no factor in common with 1000
	return time.Duration(host*stride) % time.Microsecond
}

// separateStart makes a process that starts now begin in a microsecond of its own.
func (h *Host) separateStart() {
	k := h.kernel
	quantum := max(roundUp(h.Quantum, time.Microsecond), time.Microsecond)
	firstRun := roundUp(k.Queue.Now(), quantum)
	for k.starts[(firstRun+h.skew).Microseconds()] && h.skew < maxSkew {
		h.skewBy(time.Microsecond)
	}
	k.starts[(firstRun + h.skew).Microseconds()] = true
}

func roundUp(d, unit time.Duration) time.Duration { return (d + unit - 1).Truncate(unit) }
