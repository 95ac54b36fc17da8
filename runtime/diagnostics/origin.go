package diagnostics

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/internal/crashlog"
)

func init() {
	blame.OriginOf = func(d error) blame.Origin { return d.(*Diagnosis).origin }
}

// maxCalls is more than the identity of a crash takes, and keeps a stored diagnosis short.
const maxCalls = 6

// findOrigin returns what a node's log tells of a failure.
func findOrigin(f *Failure, code Code, log *logTail) (o blame.Origin) {
	if code == NodeRace {
		return blame.Origin{Calls: crashlog.RaceSites(f.Log)}
	}
	if f.Exit != nil {
		c := log.cause
		o = blame.Origin{Message: c.Message, Calls: c.Calls[:min(len(c.Calls), maxCalls)], Status: f.Exit.String()}
	}
	if (f.Exit != nil || f.Log != nil) && (o.Message == "" || log.cause.Doubtful) {
		own := f.Log
		if i := slices.IndexFunc(own, isStackRequest); i >= 0 {
			own = own[:i]
		}
		o.Doubtful, o.LastLine = true, crashlog.LastLine(own)
	}
	return o
}

// isStackRequest reports whether a line begins the stacks that a Go program was asked for.
func isStackRequest(line string) bool { return strings.HasPrefix(line, "SIGQUIT: ") }
