package diagnostics

import (
	"slices"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/stack"
)

// maxCalls is more than the identity of a crash needs, and keeps a stored diagnosis short.
const maxCalls = 6

// findOrigin extracts the origin of a failure from a node's log.
func findOrigin(f *Failure, code Code, log *logTail) (o blame.Origin) {
	if code == NodeRace {
		return blame.Origin{Calls: crashlog.RaceSites(f.Log)}
	}
	if f.Exit != nil {
		c := log.cause
		o = blame.Origin{Message: c.Message, Calls: c.Calls[:min(len(c.Calls), maxCalls)], Status: f.Exit.String()}
		if own := stack.InProject(c.Calls); own.Line != 0 && !slices.Contains(o.Calls, own) { // libraries may fill the limit
			o.Calls = append(slices.Clip(o.Calls), own)
		}
	}
	if (f.Exit != nil || f.Log != nil) && (o.Message == "" || log.cause.Doubtful) {
		o.Doubtful, o.LastLine = true, crashlog.LastLine(log.own)
	}
	return o
}
