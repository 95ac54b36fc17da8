package execute

import (
	"fmt"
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

func TestArmedThroughout(t *testing.T) {
	const outage = `{"kind": "kill", "nodes": ["a1"], "for": "5s"},`
	const crash = `{"kind": "kill-at", "nodes": ["a2"], "throughout": true, "args": {"at": 1, "files": %q}}`
	inWorld(t, func(w *world) {
		r := w.explore(outage + fmt.Sprintf(crash, "idle"))
		w.wantOps("kill restart@5s", "kill-at disk-heal@5s")
		w.want("the steps of the plan, if the last has not fired", r.Reached, "1")
	})
	inWorld(t, func(w *world) {
		r := w.explore(outage + fmt.Sprintf(crash, "log"))
		w.wantOps("kill restart@5s", "kill-at restart@500ms")
		w.want("the steps of the plan", r.Reached, "2")
	})
	inWorld(t, func(w *world) { // shrinking may leave it alone
		w.replay(fmt.Sprintf(crash, "idle"))
		w.wantOps("", "kill-at disk-heal@1s")
	})
}
