package deadlock

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/simulated"
)

const (
	// Each look stops the world in every process, so looks become rarer while nothing changes.
	minPause, maxPause = 250 * time.Millisecond, 4 * time.Second
	// answerTimeout is how long the nodes may take to send their stacks.
	answerTimeout = 2 * time.Second
	// longWait is how long a wait lasts before the test is told about it.
	longWait = 10 * time.Second
)

// A Test is the test that a Watch reports to.
type Test struct {
	*tenant.Tenant
	Dir    string // of its package
	Failed func() bool
	Fail   func(error)
	Warn   func(text string)
}

// A Watch looks for a deadlock while somebody waits at a barrier.
type Watch struct {
	test   Test
	caller string // the ID of the goroutine that has called Require
	code   func() *Code
	armed  atomic.Bool // a look is scheduled or in progress; only that look uses the fields below

	epoch     uint64
	since     time.Time // when that epoch was first seen
	suspected bool      // the last look found a deadlock
	reported  bool
	warned    bool
}

// Start watches the barriers of a test until its lease ends. It must be called by Require. A simulation is not watched: it finds
// every hang quickly, and more timers would change its schedule.
func Start(t Test) {
	if simulated.On || t.Debugged() {
		return
	}
	w := &Watch{test: t, caller: stack.ID()}
	w.code = sync.OnceValue(func() *Code { return ReadCode(t.Dir, t.Scope.Top().Name) })
	t.Calls().OnWait(func() { w.arm(minPause) })
}

func (w *Watch) arm(pause time.Duration) {
	if !w.armed.Load() && w.armed.CompareAndSwap(false, true) {
		time.AfterFunc(pause, func() {
			next := w.look()
			w.armed.Store(false)
			if !w.test.Ended() && len(w.test.Calls().Waits().Barriers) > 0 {
				w.arm(next)
			}
		})
	}
}

// look checks for a deadlock once, and returns the time until the next look.
func (w *Watch) look() time.Duration {
	waits := w.test.Calls().Waits()
	if w.test.Ended() || len(waits.Barriers) == 0 {
		return minPause
	}
	if waits.Epoch != w.epoch {
		w.epoch, w.since, w.suspected = waits.Epoch, time.Now(), false
		return minPause
	}
	// The processes are not stopped at the same instant, and one may just have sent a message to another. So look twice.
	f, ok := w.collect(waits)
	isDeadlocked, wasSuspected := ok && f.Deadlocked(), w.suspected
	w.suspected = isDeadlocked
	switch {
	case isDeadlocked && wasSuspected:
		w.fail(f)
	case !isDeadlocked:
		w.warn(waits)
		return min(max(time.Since(w.since)/2, minPause), maxPause)
	}
	return minPause
}

// collect reports false if the facts are incomplete, or not all of one epoch.
func (w *Watch) collect(waits lease.Waits) (Facts, bool) {
	t := w.test
	if waits.Deadline {
		return Facts{}, false
	}
	f := Facts{
		Waits: waits, Test: OfTest(stack.Goroutines(), t.Scope.Depth(), w.caller), Nodes: make([][]stack.Goroutine, t.Size()), Code: w.code(),
		Failed:  !t.Scope.Isolated && t.Failed(), // a search may yet excuse the failure of a trial
		Traffic: len(t.Programs()) > 0 || fault.HasTouched(t.Faults(), fault.Network),
	}
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	for i, n := range t.Nodes {
		if n.Program() != "" || waits.Nodes[i].Frozen {
			continue
		}
		if f.Nodes[i] = stack.Parse(n.Dump(ctx, 0).Stacks); f.Nodes[i] == nil {
			return Facts{}, false
		}
	}
	after := t.Calls().Waits()
	return f, after.Epoch == waits.Epoch && slices.Equal(after.Nodes, waits.Nodes)
}

// fail fails the test as well as the barriers, because tests often ignore the error of a barrier.
func (w *Watch) fail(f Facts) {
	if !w.reported {
		w.reported = true
		headline := "deadlock: the test and its nodes wait for each other, so these barriers can never open:"
		if f.Failed {
			headline = "the test has failed, and is blocked, so it stops waiting at these barriers:"
		}
		var names []string
		for _, b := range f.Waits.Barriers {
			names = append(names, b.Name)
		}
		meaning := finding.Finding{Kind: finding.Assertion, Identity: finding.Identify("a deadlock at barriers", finding.Gist(strings.Join(names, ", ")), nil)}
		lines := slices.Concat([]string{"dist: " + headline}, w.test.Blockers(), w.positions(f))
		w.test.Fail(meaning.Text(strings.Join(lines, "\n    ")))
	}
	w.test.Calls().FailBarriers()
}

// positions says at which lines the test and its nodes are blocked.
func (w *Watch) positions(f Facts) (lines []string) {
	var places []string
	names := make(map[string][]string)
	add := func(name string, g stack.Goroutine) {
		place := innermost(g, stack.Frame.IsUser).Place()
		if place == "" {
			return
		}
		if names[place] == nil {
			places = append(places, place)
		}
		if !slices.Contains(names[place], name) {
			names[place] = append(names[place], name)
		}
	}
	for i, goroutines := range f.Nodes {
		for _, g := range goroutines {
			if g.In(called) || isAtBarrier(g) {
				add(w.test.Nodes[i].Name(), g)
			}
		}
	}
	for _, g := range f.Test {
		if runsTestCode(g) {
			add("the test", g)
		}
	}
	for _, place := range places {
		lines = append(lines, fmt.Sprintf("%s: blocked at %s", strings.Join(names[place], ", "), place))
	}
	return lines
}

// warn tells the test about a long wait, once. If a call is in progress, its own warning names the barriers.
func (w *Watch) warn(waits lease.Waits) {
	hasCalls := slices.ContainsFunc(waits.Nodes, func(n lease.NodeWaits) bool { return n.Calls > 0 })
	if !w.warned && !hasCalls && time.Since(w.since) >= longWait {
		w.warned = true
		w.test.Warn(fmt.Sprintf("still waiting after %v:\n%s", longWait, strings.Join(w.test.Blockers(), "\n")))
	}
}
