package workload_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// A feed is a stream in the test's memory, and its adapter.
type feed struct {
	quirk   string
	mu      sync.Mutex
	changed *sync.Cond
	events  []workload.Event
	trimmed uint64
	forgot  atomic.Bool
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
		case f.quirk == "omits deletes" && e.Value == "", f.quirk == "no positions, and loses" && after == 50:
			continue
		case f.quirk == "forgets a watch" && after > start+200 && !f.forgot.Swap(true):
			<-ctx.Done()
		}
		emit(e)
	}
}

// The seeds of streams that do and do not trim. Only the latter pads its values.
var trimming, padding = workload.Seed(6), workload.Seed(18)

func TestStream(t *testing.T) {
	testenv.NeedExtended(t)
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
		{"own retention", workload.SkipsTrimmed, padding, []string{"the final read made no progress", "): compacted"}},
		{"cannot delete", workload.NoGaps, trimming, []string{"calls of Delete returned an error"}},
		{"cannot trim", workload.NoGaps, trimming, []string{"calls of Trim returned an error"}},
		{"only marks", workload.NoGaps, trimming, []string{"no client completed a read"}},
		{"returns at once", workload.NoGaps, trimming, []string{"): it returned nil before its context ended"}},
		{"no keys", workload.NoGaps, trimming, []string{"Watch emitted an event with position", `and key ""`}},
		{"panics", workload.NoGaps, trimming, []string{"the adapter panicked", "Watch", "out of cheese"}},
		{"ignores its context", workload.NoGaps, trimming, []string{"the adapter's Watch hangs"}},
		{"none", "some", trimming, []string{`there is no model "some"`}},
	} {
		t.Run(test.quirk, func(t *testing.T) {
			t.Parallel()
			c, j := dist.Require(t, dist.Nodes(1)), &judge{TB: t}
			w := workload.Stream(j, c, test.gaps, dial[workload.StreamClient](newFeed(t, test.quirk)), test.seed, waitTimeout(test.want))
			_ = w.Await(400)(t.Context()) // Check reports a broken adapter
			w.Check()
			j.want(test.want...)
		})
	}
}

// waitTimeout keeps a test that has to fail from waiting for long.
func waitTimeout(want []string) workload.Option {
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
	workload.Stream(t, c, workload.NoGaps, dial[workload.StreamClient](f), padding).Check()
}

//dist:nodes=1
func TestStalledWatch(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, j := dist.Require(t), &judge{TB: t}
	t.Cleanup(func() { j.want("stalled watch") })
	w := workload.Stream(j, c, workload.NoGaps, dial[workload.StreamClient](newFeed(t, "forgets a watch")), padding, workload.Liveness(2*time.Second))
	t.Cleanup(w.Check) // the watches have to outlast the test function
	if err := w.Await(400)(t.Context()); err != nil {
		t.Error(err)
	}
}

// A follower forwards writes. From the 100th event on, it is frozen and its watches fail, or it accepts no new watches.
type follower struct {
	*feed
	frozen bool
}

func (f follower) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	f.mu.Lock()
	deposed := !f.frozen && len(f.events) >= 100
	f.mu.Unlock()
	if deposed {
		return errors.New("not the leader")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return f.feed.Watch(ctx, after, func(e workload.Event) {
		if f.frozen && e.Position >= 100 {
			cancel()
		} else {
			emit(e)
		}
	})
}

func TestStreamOfFollower(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{"frozen": {"the final read made no progress", "last error on node-2"}, "deposed": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, f, j := dist.Require(t, dist.Nodes(2)), newFeed(t, "none"), &judge{TB: t}
			adapters := []workload.StreamClient{f, follower{f, name == "frozen"}}
			dial := func(n *dist.Node) (workload.StreamClient, error) { return adapters[n.Index()], nil }
			w := workload.Stream(j, c, workload.NoGaps, dial, padding, workload.Timeout(100*time.Millisecond), waitTimeout(want))
			if err := w.Await(200)(t.Context()); err != nil {
				t.Error(err)
			}
			w.Check()
			j.want(want...)
		})
	}
}
