package harness

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/search/trial"
)

// This file finds the exits that a missing dependency explains.

// A lack says when the steps have last kept a process from a node that it needs.
type lack int

const (
	noLack lack = iota
	earlierLack
	currentLack
)

// lackOf calls back into x, so x.mu is not held.
func (x *exits) lackOf(node string) lack {
	x.mu.Lock()
	age := time.Since(x.process(node).spawned)
	x.mu.Unlock()
	switch deprived := x.deprived.Load(); {
	case deprived == nil || !(*deprived)(node, age):
		return noLack
	case (*deprived)(node, 0):
		return currentLack
	}
	return earlierLack
}

// deprive decides whether a lack explains the exit. If a service gives up late, or with status 0,
// its last words have to blame a connection.
func (e *exit) deprive(l lack) {
	e.lack = max(e.lack, l)
	defect, disconnected, lastLine := e.raced, false, ""
	if d := e.diagnosis; d != nil {
		words, crashed := finding.LastWords(d)
		defect, disconnected, lastLine = defect || crashed, finding.IsNetworkError(words), blame.OriginOf(d).LastLine
	}
	failed := e.Cause == trial.Crashed || e.Cause == trial.NotReady
	switch {
	case defect, e.lack == noLack:
		e.Deprived = false
	case disconnected:
		e.Deprived = failed || e.Cause == trial.Finished
	default:
		e.Deprived = failed && e.lack == currentLack
	}
	if e.Deprived && lastLine != "" && !strings.Contains(e.Summary, ": ") { // so that the reader can judge the excuse
		e.Summary += ": " + trial.Text(lastLine)
	}
}

// DownWithin implements execute.Nodes. A job that has finished is not missed.
func (x *exits) DownWithin(node string, d time.Duration) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.ContainsFunc(x.all, func(e *exit) bool {
		return e.Node == node && e.Moment == trial.InFaults && e.Cause != trial.Finished && (e.Down.To == 0 || finding.Now()-e.Down.To < d)
	})
}
