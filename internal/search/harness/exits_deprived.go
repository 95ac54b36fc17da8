package harness

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
)

// This file collects the evidence that the loss of a dependency may explain an exit.

// outageOf returns when the steps last cut a node's latest process off from a dependency. The executor calls
// back into x, so x.mu must not be held.
func (x *exits) outageOf(node string) exit.Outage {
	x.mu.Lock()
	age := time.Since(x.process(node).spawned)
	x.mu.Unlock()
	switch deprived := x.deprived.Load(); {
	case deprived == nil || !(*deprived)(node, age):
		return exit.NoOutage
	case (*deprived)(node, 0):
		return exit.CurrentOutage
	}
	return exit.EarlierOutage
}

// deprive records an outage, and whether the node's last log message is consistent with it.
func (e *record) deprive(o exit.Outage) {
	e.Outage, e.Defect = max(e.Outage, o), e.raced
	d := e.diagnosis
	if d == nil {
		e.Disconnected = false
		return
	}
	words, defect := finding.LastWords(d)
	e.Defect, e.Disconnected = e.Defect || defect, finding.IsNetworkError(words)
	lastLine := blame.OriginOf(d).LastLine
	if e.Deprived() && lastLine != "" && !strings.Contains(e.Summary, ": ") { // so that the reader can judge the excuse
		e.Summary += ": " + trial.Text(lastLine)
	}
}

// DownWithin implements execute.Nodes. A job that has finished does not count as down.
func (x *exits) DownWithin(node string, d time.Duration) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.ContainsFunc(x.all, func(e *record) bool {
		wentDown := e.Node == node && e.Moment == exit.InFaults && !exit.Trial.Finished(e.Facts)
		return wentDown && (e.Down.To == 0 || finding.Now()-e.Down.To < d)
	})
}
