// Package load reports whether this process and its nodes were starved of CPU or disk time.
//
// The kernel counts how long each thread has waited for a processor. The package samples that time for this process
// and all its descendants, since a node may be waiting for any of them, together with the throttling of their
// control group and their waits for disks. Processes that sleep are not starved, however busy the machine is.
package load

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/sys/simulated"
)

// A State says whether the machine's load has starved the processes during a span of time.
type State int

// The states.
const (
	Unmeasured State = iota + 1 // the system provides no measurements, or the span was too short
	Calm                        // the processes were not kept waiting, or a node has had enough CPU time anyway
	Starved
)

// Nodes returns the process IDs of the nodes that run. ok is false if a node is not on this machine.
type Nodes func() (pids []int, ok bool)

// interval is the usual time between two samples.
const interval = 500 * time.Millisecond

// A Watch takes samples during one wait.
type Watch struct {
	nodes Nodes
	done  chan struct{}
	cpu   atomic.Pointer[map[int]time.Duration] // the CPU times at the Watch's first sample
}

// Follow takes samples until Stop, often enough to judge a wait with the given timeout.
func Follow(limit time.Duration, nodes Nodes) *Watch {
	w := &Watch{nodes: nodes, done: make(chan struct{})}
	if simulated.On || inBubble() {
		return w
	}
	every := max(min(limit/4, interval), 10*time.Millisecond)
	go func() {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				pids, _ := nodes()
				_, cpu := machine.take(pids, every*4/5)
				w.cpu.CompareAndSwap(nil, &cpu)
			case <-w.done:
				return
			}
		}
	}()
	return w
}

// Stop stops sampling.
func (w *Watch) Stop() { close(w.done) }

// Judge is like the function Judge, but a node is not starved if it has used at least limit of CPU time since Follow. A node that
// spins starves itself.
func (w *Watch) Judge(limit time.Duration) State { return judge(limit, w.nodes, w.cpu.Load()) }

// Judge returns the state during a wait with the given timeout that has just timed out. It needs the samples of some Watch.
func Judge(limit time.Duration, nodes Nodes) State { return judge(limit, nodes, nil) }

// Assumed, unless it is zero, is what Judge returns. It is for dist's own tests of timeouts, which must
// not depend on what else the machine does.
var Assumed State

func judge(limit time.Duration, nodes Nodes, before *map[int]time.Duration) State {
	if simulated.On {
		return Calm
	}
	if inBubble() || Assumed != 0 {
		return cmp.Or(Assumed, Unmeasured)
	}
	pids, ok := nodes()
	if !ok {
		return Unmeasured
	}
	h, cpu := machine.take(pids, 0)
	var used time.Duration
	for _, pid := range pids {
		if before != nil {
			used = max(used, cpu[pid]-(*before)[pid])
		}
	}
	return h.judge(limit, used)
}

// Overloaded reports whether the last few samples were starved.
func Overloaded() bool {
	machine.mu.Lock()
	defer machine.mu.Unlock()
	return machine.history.judge(4*interval, 0) == Starved
}

// inBubble reports whether the caller is in a synctest bubble, whose time has no monotonic reading.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

// A sample has the totals since the first sample.
type sample struct {
	at   time.Time
	lost time.Duration // the time lost to waits for a CPU or a disk
}

// A history is a list of samples, the oldest first. Its samples never change.
type history []sample

// judge judges the period of length limit before the last sample. used is the most CPU time that a node has had.
func (h history) judge(limit, used time.Duration) State {
	if len(h) == 0 {
		return Unmeasured
	}
	last := h[len(h)-1]
	i, _ := slices.BinarySearchFunc(h, last.at.Add(-limit-interval), func(s sample, t time.Time) int { return s.at.Compare(t) })
	switch span := last.at.Sub(h[i].at); {
	case span == 0 || span < limit/2:
		return Unmeasured
	case last.lost-h[i].lost <= span/3, used >= limit:
		return Calm
	}
	return Starved
}

// A reading holds the kernel's counters at one moment.
type reading struct {
	threads   map[int]thread
	parents   map[int]int           // by process; 0 for the processes that the walk began with
	quotas    map[string]throttling // by control group
	ioStalled time.Duration         // the time in which any task of the machine waited for a disk; negative if unknown
}

// A throttling holds two upper bounds on how long a control group has been stopped by its CPU quota. The kernel does not count
// that time itself.
type throttling struct {
	sum     time.Duration // the sum of the times for which each CPU was stopped
	periods time.Duration // the total length of the periods in which the quota ran out
}

type thread struct {
	pid         int
	ran, waited time.Duration
	blocked     bool // it is waiting for a disk now
}

// lostSince returns how much of the time between two readings was lost.
func (now reading) lostSince(before reading, elapsed time.Duration) time.Duration {
	type usage struct{ ran, waited time.Duration }
	used := make(map[int]usage)
	var lost time.Duration
	for tid, t := range now.threads {
		old, u := before.threads[tid], used[t.pid]
		used[t.pid] = usage{u.ran + max(t.ran-old.ran, 0), u.waited + max(t.waited-old.waited, 0)}
		if t.blocked && now.ioStalled < 0 {
			lost = elapsed
		} else if t.blocked { // I/O pressure alone may come from other processes
			lost = now.ioStalled - before.ioStalled
		}
	}
	var queued time.Duration // summed over the processes
	for _, u := range used {
		// Threads wait concurrently, so a process has lost at most the share of the elapsed time by which it was slowed down.
		if u.waited > 0 {
			slowed := min(u.waited, time.Duration(float64(elapsed)*float64(u.waited)/float64(u.ran+u.waited)))
			lost = max(lost, slowed)
			queued += slowed
		}
	}
	// A quota stops a request in whichever process is handling it, so those waits add up. But a neighbor may have used up the
	// quota, which costs nothing while these processes sleep.
	lost = max(lost, min(now.throttledSince(before), queued))
	return min(lost, elapsed)
}

// throttledSince returns the longest that CPU quotas may have stopped this process between two readings.
func (now reading) throttledSince(before reading) (total time.Duration) {
	for group, t := range now.quotas {
		old := before.quotas[group]
		total += min(t.sum-old.sum, t.periods-old.periods)
	}
	return total
}

// cpu returns the CPU time of each process, with that of its descendants.
func (now reading) cpu() map[int]time.Duration {
	all := make(map[int]time.Duration)
	for _, t := range now.threads {
		for pid := t.pid; pid != 0; pid = now.parents[pid] {
			all[pid] += t.ran
		}
	}
	return all
}

// A sampler keeps the history of one machine.
type sampler struct {
	mu      sync.Mutex
	history history
	last    reading
}

var machine sampler

// maxSamples covers half an hour.
const maxSamples = 3600

// take adds a sample, unless the last one is younger than maxAge, and returns the history and the CPU times.
// nodes may include processes that are not below this one.
func (m *sampler) take(nodes []int, maxAge time.Duration) (history, map[int]time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := len(m.history); n > 0 && time.Since(m.history[n-1].at) < maxAge {
		return m.history, m.last.cpu()
	}
	for pid, parent := range m.last.parents { // keep sampling the nodes of other tests
		if parent == 0 {
			nodes = append(slices.Clip(nodes), pid)
		}
	}
	now, ok := read(nodes)
	if !ok {
		return nil, nil
	}
	next := sample{at: time.Now()}
	if n := len(m.history); n > 0 {
		next.lost = m.history[n-1].lost + now.lostSince(m.last, next.at.Sub(m.history[n-1].at))
	}
	m.history, m.last = append(m.history[max(0, len(m.history)-maxSamples):], next), now
	return m.history, now.cpu()
}
