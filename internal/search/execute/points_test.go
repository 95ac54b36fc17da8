package execute

import (
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

func TestAimAtWhatIsLeft(t *testing.T) {
	inWorld(t, func(w *world) {
		steps := w.prepare(`
			{"kind": "failpoint", "nodes": ["a1"], "aim": "working"},
			{"kind": "failpoint", "nodes": ["a1"], "aim": "working"},
			{"kind": "kill-at", "nodes": ["a1"], "aim": "maintaining"}`)
		earlier := make(point.Table)
		earlier.Count(point.Working, fault.Failpoint, "a", "a", "b", "b", "c")
		earlier.Count(point.Anywhere, fault.KillAt, "write log")
		earlier.Pass(point.Anywhere, fault.KillAt, "create backup")
		w.x.Points, w.x.early = earlier, []string{"write log"}
		w.x.beginPoints([]string{"a", "b", "c"})

		aim := func(i int) fault.Args {
			s := &step{Step: steps[i], index: i}
			w.x.aimAtPoints(s)
			return s.Args
		}
		w.want("the least tried failpoint", aim(0).Name, "c")
		earlier.Count(point.Working, fault.Failpoint, "a", "c")
		w.want("the next one", aim(1).Name, "b")
		w.want("the points during an action", aim(2).Point, "create backup")
	})
}
