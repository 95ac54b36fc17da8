package workload_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// A feed is a stream in the test's memory, and its adapter.
type feed struct {
	quirk   string
	mu      sync.Mutex
	changed *sync.Cond
	events  []workload.Event
	trimmed uint64
	release context.Context // ends the calls that hang
}

func newFeed(t *testing.T, quirk string) *feed {
	f := &feed{quirk: quirk, release: t.Context()}
	f.changed = sync.NewCond(&f.mu)
	return f
}

// roundTrip keeps clients from using up a processor.
func roundTrip() { <-time.After(2 * time.Millisecond) }

func (f *feed) Publish(_ context.Context, key, value string) (uint64, error) {
	roundTrip()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.quirk == "truncates" {
		value = value[:min(len(value), 4096)]
	}
	f.events = append(f.events, workload.Event{Position: uint64(len(f.events) + 1), Key: key, Value: value})
	f.changed.Broadcast()
	if strings.HasPrefix(f.quirk, "no positions") {
		return 0, nil
	}
	return uint64(len(f.events)), nil
}

func (f *feed) Delete(ctx context.Context, key string) (uint64, error) {
	if f.quirk == "cannot delete" {
		return 0, errors.ErrUnsupported
	}
	return f.Publish(ctx, key, "")
}

func (f *feed) Trim(_ context.Context, through uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.quirk == "cannot trim" {
		return errors.ErrUnsupported
	}
	f.trimmed = max(f.trimmed, through)
	return nil
}

// next waits for the event after a position.
func (f *feed) next(ctx context.Context, after uint64) (workload.Event, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for after >= uint64(len(f.events)) && ctx.Err() == nil {
		f.changed.Wait()
	}
	switch {
	case ctx.Err() != nil:
		return workload.Event{}, ctx.Err()
	case after < f.trimmed && f.quirk != "skips trimmed", f.quirk == "own retention" && after+100 < uint64(len(f.events)):
		return workload.Event{}, errors.New("compacted")
	}
	return f.events[max(after, f.trimmed)], nil
}

func (f *feed) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	if f.quirk == "ignores its context" {
		ctx = f.release
	}
	defer context.AfterFunc(ctx, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.changed.Broadcast()
	})()
	f.mu.Lock()
	old := len(f.events) <= 200
	f.mu.Unlock()
	for start := after; ; {
		e, err := f.next(ctx, after)
		if err != nil {
			return err
		}
		after = e.Position
		switch {
		case f.quirk == "returns at once":
			return nil
		case f.quirk == "panics":
			panic("out of cheese")
		case f.quirk == "no keys":
			e.Key = ""
		case f.quirk == "only marks":
			e = workload.Event{Position: start}
		case f.quirk == "marks ahead":
			emit(workload.Event{Position: after})
		case f.quirk == "omits deletes" && e.Value == "", f.quirk == "no positions, and loses" && after == 50,
			f.quirk == "forgets old watches" && old && after > 200:
			continue
		}
		emit(e)
	}
}

// The seeds of streams that do and do not trim. Only the latter pads its values.
var trimming, padding = workload.Seed(6), workload.Seed(18)

func TestStream(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		quirk string
		gaps  workload.Gaps
		seed  workload.Option
		want  []string
	}{
		{"none", workload.NoGaps, trimming, nil},
		{"none", workload.NoGaps, padding, nil},
		{"no positions", workload.NoGaps, trimming, nil},
		{"skips trimmed", workload.SkipsTrimmed, trimming, nil},
		{"skips trimmed", workload.NoGaps, trimming, []string{"): silent trim", "-workload stream -model no-gaps"}},
		{"no positions, and loses", workload.SkipsTrimmed, trimming, []string{"): lost event"}},
		{"omits deletes", workload.NoGaps, padding, []string{"): skipped delete"}},
		{"marks ahead", workload.NoGaps, trimming, []string{"): premature mark"}},
		{"truncates", workload.NoGaps, padding, []string{"): never-written event", "4096 bytes"}},
		{"forgets old watches", workload.NoGaps, padding, []string{"): stalled watch"}},
		{"own retention", workload.SkipsTrimmed, padding, []string{"the final read made no progress", "Watch: compacted"}},
		{"cannot delete", workload.NoGaps, trimming, []string{"calls of Delete returned an error"}},
		{"cannot trim", workload.NoGaps, trimming, []string{"calls of Trim returned an error"}},
		{"only marks", workload.NoGaps, trimming, []string{"no client completed a read"}},
		{"returns at once", workload.NoGaps, trimming, []string{"Watch: it returned nil before its context ended"}},
		{"no keys", workload.NoGaps, trimming, []string{"Watch emitted an event with position", `and key ""`}},
		{"panics", workload.NoGaps, trimming, []string{"the adapter panicked", "Watch", "out of cheese"}},
		{"ignores its context", workload.NoGaps, trimming, []string{"the adapter's Watch hangs"}},
		{"none", "some", trimming, []string{`there is no model "some"`}},
	} {
		t.Run(test.quirk, func(t *testing.T) {
			t.Parallel()
			c, j := dist.Require(t, dist.Nodes(1)), &judge{TB: t}
			w := workload.Stream(j, c, test.gaps, dial[workload.StreamClient](newFeed(t, test.quirk)), test.seed, patience(test.want))
			_ = w.Await(400)(t.Context()) // Check reports a broken adapter
			w.Check()
			j.want(test.want...)
		})
	}
}

// patience keeps a test that has to fail from waiting for long.
func patience(want []string) workload.Option {
	if want != nil {
		return workload.Liveness(500 * time.Millisecond)
	}
	return workload.Liveness(time.Minute)
}

type wrongTrim struct{ *feed }

func (wrongTrim) Trim(context.Context, int64) error { return nil }

//dist:nodes=1
func TestStreamOfEarlierWorkloads(t *testing.T) {
	t.Parallel()
	c, f, j := dist.Require(t), newFeed(t, "none"), &judge{TB: t}
	workload.Stream(j, c, workload.NoGaps, dial[workload.StreamClient](wrongTrim{f})).Check()
	j.want("method Trim of workload_test.wrongTrim is a func(context.Context, int64) error")

	workload.Stream(t, c, workload.NoGaps, dial[workload.StreamClient](f), trimming).Check()
	// These watchers end with the test function, so Check needs new ones.
	t.Cleanup(workload.Stream(t, c, workload.NoGaps, dial[workload.StreamClient](f), padding).Check)
}
