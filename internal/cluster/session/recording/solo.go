package recording

import (
	"runtime/debug"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
)

// A Solo is the recording of one test that has no cluster, and whose binary may have no session. It looks like that of a run with
// one test, so the same tools read it. Nothing is written before Keep.
type Solo struct {
	r    *Recording
	test string
}

// NewSolo begins a recording. It returns nil if the configuration keeps nothing, or cannot be read.
func NewSolo(test string) *Solo {
	c, err := config.Load(scope.ConfigDir)
	if err != nil {
		return nil
	}
	pkg := "test"
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "" {
		pkg = strings.TrimSuffix(info.Path, ".test")
	}
	store := new(artifacts.Store)
	if base, err := artifacts.Base(c.Artifacts.Dir); err != nil {
		store.Nowhere(err)
	} else {
		store.Of(base, pkg)
	}
	r := New(pkg, c, store, nil)
	if r == nil {
		return nil
	}
	return &Solo{r, test}
}

// Record adds an event of the test. at is when the event began.
func (s *Solo) Record(at time.Time, e events.Event) {
	e.At, e.Test = s.r.events.Since(at), s.test
	s.r.events.Add(e)
}

// Keep ends the recording of a test that has failed with some messages, and returns its directory.
func (s *Solo) Keep(failures []string) (dir string, err error) {
	for i, text := range failures {
		s.Record(time.Now(), events.Event{Kind: events.Said, Text: text, Outcome: events.Failed, Decisive: i == 0})
	}
	s.r.events.Add(events.Event{Kind: events.Test, Dur: s.r.events.Now(), Test: s.test, Outcome: events.Failed})
	s.r.keep.Store(true)
	dir, err = s.r.open()
	s.r.Close(1)
	if err == nil {
		err = s.r.events.Err()
	}
	return dir, err
}
