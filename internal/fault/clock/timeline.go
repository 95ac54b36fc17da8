package clock

import (
	"math"
	"time"

	"github.com/distkit/dist/internal/fault/clock/vdso"
)

// A Setting is what the active faults ask of a node's clock. The zero value is the machine's time.
type Setting struct {
	Offset time.Duration // of the wall clock: the sum of the steps
	// Rate is how fast the clocks of Go processes run. With 0 and with 1 they run at the machine's rate. With 0 the wall clock
	// also discards the time that earlier rates have gained or lost; with 1 it keeps that time.
	Rate float64
}

// wallClocks are the clocks that a step moves.
var wallClocks = []int{vdso.Realtime, vdso.TAI}

// A timeline maps the machine's clocks to a node's.
type timeline struct {
	Setting
	scaled vdso.Params // of Go processes
}

func newTimeline() timeline { return timeline{scaled: vdso.Params{Version: 1, Rate: vdso.One}} }

// with returns the timeline that takes over when the machine's clocks read now. Its monotonic clocks continue from the values
// that l's clocks have at that moment.
func (l timeline) with(s Setting, now vdso.Readings) timeline {
	p := vdso.Params{Version: l.scaled.Version + 1, Rate: vdso.One, Base: now, Value: l.scaled.Map(now)}
	if s.Rate != 0 {
		p.Rate = int64(math.Round(s.Rate * vdso.One))
	}
	for _, id := range wallClocks {
		if s.Rate == 0 {
			p.Value[id] = now[id] + int64(s.Offset)
		} else {
			p.Value[id] += int64(s.Offset - l.Offset)
		}
	}
	return timeline{s, p}
}

// restarted returns the timeline for a new process. A new process has no earlier readings to stay consistent with, so unless a
// rate is active it gets the machine's monotonic clocks, on which the kernel keeps absolute deadlines.
func (l timeline) restarted(now vdso.Readings) timeline {
	if l.Rate != 0 {
		return l
	}
	return newTimeline().with(l.Setting, now)
}

// params returns the patch for a process. Programs that are not written in Go get only the steps: they pass their timeouts to the
// kernel as durations, which it measures in real time.
func (l timeline) params(isGo bool) vdso.Params {
	if isGo {
		return l.scaled
	}
	p := vdso.Params{Version: l.scaled.Version, Rate: vdso.One}
	for _, id := range wallClocks {
		p.Value[id] = int64(l.Offset)
	}
	return p
}

// filters returns how many of the lists of timeCalls the timeline affects.
func (l timeline) filters() int {
	switch {
	case l.scaled.Changes(vdso.Monotonic):
		return 2
	case l.scaled.Changes(vdso.Realtime):
		return 1
	}
	return 0
}

// The range of a node's wall clock. Shortly after the end, Go's time.Now has no room for its
// monotonic reading any more.
var (
	earliest = time.Unix(0, 0)
	latest   = time.Date(2150, 1, 1, 0, 0, 0, 0, time.UTC)
)

// inRange reports whether the wall clocks of all processes are within their range.
func (l timeline) inRange(now vdso.Readings) bool {
	for _, isGo := range []bool{true, false} {
		p := l.params(isGo)
		if wall := time.Unix(0, p.Map(now)[vdso.Realtime]); wall.Before(earliest) || !wall.Before(latest) {
			return false
		}
	}
	return true
}
