package jepsen

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// A nemesis turns the operations of Jepsen's nemesis into faults. A history does not say which
// operation ends which, so they are matched by their customary names. No verdict depends on the
// result.
type nemesis struct {
	waits   bool // waiting for the completion of f, which looks like its invocation
	f       string
	current int // the index of the fault that f began; -1 if f ended faults instead

	active map[string][]int // by f
}

// lasting lists the faults that last until another operation ends them, in addition to those named
// "start-…".
var lasting = []string{"start", "kill", "pause", "isolate", "partition"}

func (n *nemesis) event(l *oplog.Log, f, value string, now time.Duration) {
	text := strings.TrimSpace(f + " " + value)
	if n.waits && f == n.f {
		if n.waits = false; n.current >= 0 {
			if l.Faults[n.current].To = now; value != "" {
				l.Faults[n.current].Text = text
			}
		}
		return
	}
	n.waits, n.f, n.current = true, f, -1
	var ends []string
	switch rest, stops := strings.CutPrefix(f, "stop"); {
	case f == "heal", f == "recover":
		n.finish(l, now)
		return
	case stops:
		ends = []string{"start" + rest, strings.TrimPrefix(rest, "-")}
	case f == "start", f == "restart":
		ends = []string{"kill"}
	case f == "resume":
		ends = []string{"pause"}
	}
	ended := false
	for _, name := range ends {
		for _, i := range n.active[name] {
			l.Faults[i].To, ended = now, true
		}
		delete(n.active, name)
	}
	if ended || ends != nil && f != "start" {
		return
	}
	n.current, l.Faults = len(l.Faults), append(l.Faults, oplog.Fault{Text: text, From: now, To: now})
	if strings.HasPrefix(f, "start-") || slices.Contains(lasting, f) {
		if n.active == nil {
			n.active = make(map[string][]int)
		}
		n.active[f] = append(n.active[f], n.current)
	}
}

// finish ends all faults.
func (n *nemesis) finish(l *oplog.Log, now time.Duration) {
	for _, faults := range n.active {
		for _, i := range faults {
			l.Faults[i].To = now
		}
	}
	n.active = nil
}
