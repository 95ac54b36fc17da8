package harness

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// This file finds the moment at which a crash has decided its trial. That is not always the moment of the
// crash: a test may make a node exit, and call Node.Wait only afterwards.

// How long one of dist's waits may stall after a crash, before it is too late for the test to expect that crash.
const (
	maxStall  = 5 * time.Second // covers a failover
	maxOutage = time.Second     // if no node is running
)

// decisive returns an exit that fails the trial, whatever the test does next.
func (x *exits) decisive() (_ trial.Exit, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.all {
		atBest := e.Exit
		atBest.Awaited = e.Awaited || !e.final
		if judge.Decisive(atBest, x.known) {
			return e.Exit, true
		}
	}
	return trial.Exit{}, false
}

// Crashed implements execute.Nodes.
func (x *exits) Crashed(node string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.crashed(x.process(node))
}

func (x *exits) crashed(p *process) bool {
	return p.exit != nil && judge.Decisive(p.exit.Exit, x.known)
}

// Confirm implements execute.Nodes.
func (x *exits) Confirm(node string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.process(node).exit; e != nil {
		e.final = true
	}
}

// watch confirms the crashes after which the trial has stalled. Call it often, with stalled true if dist is waiting for the
// system without progress. It reports whether one of those crashes is a known failure.
func (x *exits) watch(stalled bool) (known bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	var crashes []*record
	limit := maxOutage
	for _, p := range x.latest {
		if p.exit == nil {
			limit = maxStall
		} else if x.crashed(p) || judge.KnownCrash(p.exit.Exit, x.known) {
			crashes = append(crashes, p.exit)
		}
	}
	switch {
	case !stalled || crashes == nil:
		x.stalled = time.Time{}
	case x.stalled.IsZero():
		x.stalled = time.Now()
	case time.Since(x.stalled) >= limit:
		x.stalled = time.Time{}
		for _, e := range crashes {
			e.final, known = true, known || judge.KnownCrash(e.Exit, x.known)
		}
	}
	return known
}

// noticeTime is how long a trial waits, in total, to learn of exits that clients may have noticed first.
const noticeTime = time.Second

// awaitKnownCrash delays a test that is about to fail with a network error, until a known crash explains the error. Later, such
// a crash could not be distinguished from a crash that the test or its teardown caused afterwards.
func (x *exits) awaitKnownCrash() {
	const pause = 5 * time.Millisecond
	settled := func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		if slices.ContainsFunc(x.all, func(e *record) bool { return e.Down.To == 0 && judge.KnownCrash(e.Exit, x.known) }) {
			return true
		}
		x.awaited += pause
		return len(x.known) == 0 || x.awaited > noticeTime
	}
	for !settled() {
		time.Sleep(pause)
	}
}
