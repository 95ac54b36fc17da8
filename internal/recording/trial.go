package recording

import (
	"errors"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/recording/summary"
	"github.com/distkit/dist/runtime/artifacts"
	"github.com/distkit/dist/runtime/events"
)

// ForTrial begins a recording for one trial, which is kept or removed as a whole. It looks like that
// of a run with one test, so the same tools read it. The result is nil if nothing is recorded.
func ForTrial(pkg string, c *config.Config, report *summary.Writer) *Recording {
	store := new(artifacts.Store)
	if base, err := artifacts.Base(c.Artifacts.Dir); err != nil {
		store.Nowhere(err)
	} else {
		store.Of(base, pkg)
	}
	r := New(pkg, c, store, report)
	if r != nil {
		r.report = nil // which follows the events of the test binary
	}
	return r
}

// Sinks implements trial.Recording.
func (r *Recording) Sinks() (*events.Recorder, *events.Logs) { return r.events, r.logs }

// End implements trial.Recording.
func (r *Recording) End(keep bool) (dir string) {
	defer r.store.Nowhere(errors.New("the trial has ended")) // or its timer would keep the store for half an hour
	if r.keep.Store(keep); keep {
		return r.Close(1)
	}
	return r.Close(0)
}
