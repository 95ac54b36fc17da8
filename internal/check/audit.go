package check

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/check/oplog"
)

// NeverWorks returns the reason for an unknown verdict if an adapter's method, whose steps are among funcs, has
// never succeeded although steps of the kind other have. Clients interleave the two, so faults cannot explain 20
// errors of one method alongside 20 successes of the other.
func NeverWorks(l *oplog.Log, other oplog.Func, method, remedy string, funcs ...oplog.Func) (reason string) {
	calls, answers, failure := 0, 0, ""
	for i := range l.Ops {
		op := &l.Ops[i]
		switch own := slices.Contains(funcs, op.Steps[0].Func); {
		case own && op.Outcome == oplog.OK:
			return ""
		case own:
			calls, failure = calls+1, op.Error
		case op.Steps[0].Func == other && op.Outcome == oplog.OK:
			answers++
		}
	}
	if min(calls, answers) < 20 {
		return ""
	}
	return fmt.Sprintf("all %d calls of %s returned an error: %s that method: %s", calls, method, remedy, failure)
}
