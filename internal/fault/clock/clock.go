package clock

import (
	"errors"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/fault/clock/vdso"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A Clock is the clock of one node, across all its restarts. It is safe for concurrent use.
type Clock struct {
	acting sync.Mutex // one Follow or Set at a time

	mu       sync.Mutex
	timeline timeline
	tracer   *tracer // of the latest process; nil before the first
	status   Status
	driven   []Follower // in a simulation, which needs no tracer
}

// A Status describes the effect that a clock has had.
type Status struct {
	Started  int64  // processes that have had the clock
	Exited   int64  // how many of those processes have exited
	Bypassed string // why some process has run on the machine's clock; "" if none has
	AllCalls string // why every system call of the node has had to stop for the tracer; "" if not

	// Only Go programs get a rate. These fields count them.
	GoRunning, GoExited int64
	NotGo               []string // the other processes that run now, as "process 7 (sh)"
}

// New returns a clock that shows the machine's time.
func New() *Clock { return &Clock{timeline: newTimeline()} }

// A Request is what a test asks of the owner of a cluster. Without a setting it asks for the status.
type Request struct {
	Node  int
	Set   *Setting
	Check *Setting // see [Check]
}

// ErrRange is the error for steps that move the wall clock out of range.
var ErrRange = errors.New("the wall clock must stay within the years 1970 to 2149")

// Check returns an error if a node cannot have a setting, as far as that is known without touching the node. first is the node's
// first process, or 0 if the node is down.
func Check(s Setting, first int) error {
	now := readMachine()
	if !newTimeline().with(s, now).inRange(now) {
		return ErrRange
	}
	if simulated.On {
		return nil
	}
	if err := Try(); err != nil {
		return err
	}
	return checkRate(s.Rate, first)
}

func readMachine() (now vdso.Readings) {
	for _, id := range vdso.Sources {
		now[id] = vdso.Machine(id)
	}
	return now
}

// Follow applies the clock to a running node. first is the node's first process, which must be a child of this process and must
// not be reaped meanwhile. netTraced says whether that process started under the seccomp filter of package nettrace. Paused
// processes stay paused. Following the same process again does nothing.
func (c *Clock) Follow(first int, netTraced bool) error {
	c.acting.Lock()
	defer c.acting.Unlock()
	if c.current().follows(first) {
		return nil
	}
	c.mu.Lock()
	c.timeline = c.timeline.restarted(readMachine())
	c.mu.Unlock()
	t, err := trace(c, first, netTraced)
	if err == nil {
		c.mu.Lock()
		c.tracer = t
		c.mu.Unlock()
	}
	return err
}

// A Follower is a simulated process.
type Follower interface {
	// SetClock sets the clock of the process's node, even if the process has exited.
	SetClock(Setting)
	Exited() bool
}

// Drive is like Follow, for a simulated process.
func (c *Clock) Drive(f Follower) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.driven, f) {
		c.driven = append(c.driven, f)
		f.SetClock(c.timeline.Setting)
	}
}

// Set changes the clock, and returns when no process of the node can read the old time any more.
func (c *Clock) Set(s Setting) error {
	c.acting.Lock()
	defer c.acting.Unlock()
	return c.current().whileStopped(s.Rate, func() error {
		now := readMachine()
		c.mu.Lock()
		defer c.mu.Unlock()
		next := c.timeline.with(s, now)
		if !next.inRange(now) {
			return ErrRange
		}
		c.timeline = next
		if n := len(c.driven); n > 0 {
			c.driven[n-1].SetClock(s)
		}
		return nil
	})
}

// Setting returns the present setting.
func (c *Clock) Setting() Setting { return c.now().Setting }

// ForStart returns the clock for a new process of the node: nil if c is nil or healed, because
// such a process need not be traced.
func (c *Clock) ForStart() *Clock {
	if c == nil || c.Setting() == (Setting{}) {
		return nil
	}
	return c
}

// Paused reports whether a signal has stopped the node's first process. wait(2) cannot distinguish that from the tracer's brief
// stops.
func (c *Clock) Paused() bool { return c.current().paused() }

// Status returns the status so far; the zero Status for a nil Clock.
func (c *Clock) Status() (s Status) {
	if c == nil {
		return s
	}
	read := func(status *Status) { s = *status }
	t := c.current()
	if !t.do(func() { c.note(read); s.GoRunning, s.NotGo = t.census() }) {
		c.note(read)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.driven {
		if s.Started++; f.Exited() {
			s.Exited++
			s.GoExited++
		} else {
			s.GoRunning++
		}
	}
	return s
}

func (c *Clock) note(change func(*Status)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.status)
}

func (c *Clock) current() *tracer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tracer
}

func (c *Clock) now() timeline {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.timeline
}
