package recording

import (
	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/summary"
	"github.com/distkit/dist/internal/trial"
	"github.com/distkit/dist/runtime/artifacts"
)

// ForTrial gives a trial a recording of its own, which is kept or removed as a whole. It looks like that
// of a run with one test, so the same tools read it. closed is called at its end. The result is nil if
// nothing is recorded.
func ForTrial(t *trial.Trial, pkg string, c *config.Config, report *summary.Writer, closed func()) *Recording {
	store := new(artifacts.Store)
	if base, err := artifacts.Base(c.Artifacts.Dir); err != nil {
		store.Nowhere(err)
	} else {
		store.Of(base, pkg)
	}
	r := New(pkg, c, store, report)
	if r == nil {
		return nil
	}
	r.report = nil // which follows the events of the test binary
	t.Record(trial.Recording{Events: r.events, Logs: r.logs, Close: func(keep bool) string {
		defer closed()
		if r.keep.Store(keep); keep {
			return r.Close(1)
		}
		return r.Close(0)
	}})
	return r
}
