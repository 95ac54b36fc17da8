package workload

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/scope"
)

// A StreamClient is the adapter for one totally ordered stream of events: the watch of a key-value store, a log, or
// a change feed. It may also implement these methods:
//
//	// Delete deletes a key, which produces an event without a value. Its results are as for Publish.
//	Delete(ctx context.Context, key string) (position uint64, err error)
//	// Trim lets the system discard the events up to and including a position.
//	Trim(ctx context.Context, through uint64) error
type StreamClient interface {
	// Publish writes an event. It returns the event's position, or 0 if the system does not report it.
	Publish(ctx context.Context, key, value string) (position uint64, err error)
	// Watch calls emit with each event whose position is greater than after, in order, until ctx is done or the watch
	// fails. emit may block. An error does not excuse missing events: the client watches again.
	//
	// If Watch has not returned some time after ctx is done, Close is called to interrupt it.
	Watch(ctx context.Context, after uint64, emit func(Event)) error
}

type deleter interface {
	Delete(ctx context.Context, key string) (position uint64, err error)
}

type trimmer interface {
	Trim(ctx context.Context, through uint64) error
}

// An Event is what a watch delivers. Without a Value, it is a delete. With only a Position, it is a progress mark:
// the promise that the watch has delivered all events up to and including that position.
type Event struct {
	Position   uint64 // positive, so add 1 to a zero-based offset; positions need not be consecutive
	Key, Value string
}

// Gaps says which events a watch may skip without failing.
type Gaps string

// The kinds of stream.
const (
	NoGaps          Gaps = check.NoGaps          // none, as in etcd
	SkipsTrimmed    Gaps = check.SkipsTrimmed    // events that Trim has discarded, as in Redis and JetStream
	SkipsSuperseded Gaps = check.SkipsSuperseded // also events whose key has a later event, as in a compacted log
)

// Stream starts clients that publish events, and three watchers on each node: one reads steadily, one reads slowly,
// and one keeps restarting at other positions. [Workload.Check] fails if events are lost, skipped, repeated or
// reordered, if a progress mark is wrong, or if a watch stalls. After healing, it publishes one last event, and every
// open watch must deliver that or return an error.
//
// The workload does not cover several events at one position, consumer groups, opaque cursors, or feeds that may repeat
// events within one watch.
//
// # Values and trimming
//
// Keys and values look like "w5f3a09c1-17". Events of other workloads are ignored, but the adapter has to filter out
// any other data.
//
// The seed decides how a run trims the stream, and whether it pads values to 8 KiB, so use a search or several seeds.
// If the system refuses large values, have the adapter return an error that wraps history.ErrNotDone, and the workload
// uses smaller ones. Otherwise the test fails with "not checked".
//
// Only this workload may trim the stream, so turn off the system's own retention. If Publish returns no positions,
// watches begin at the start, so the stream must not have been trimmed before.
//
// # Anomalies
//
//   - never-written event: No write that had begun has this key and value.
//   - resurrected event: Its write was rejected with history.ErrNotDone.
//   - reused position: Two events have one position, as after the loss of a log's tail.
//   - duplicate event: One write has two positions.
//   - position regression: A write's position is below one that was known before its call.
//   - event before start: A watch delivers an event at or before the position that was passed to Watch.
//   - repeated event: A watch delivers an event twice.
//   - reordered event: A watch delivers an event after a later one.
//   - skipped event: A watch passes over an event.
//   - lost event: A skipped event is also missing from the final read, or no watch ever delivers an acknowledged write.
//   - skipped delete: A watch passes over nothing but deletes.
//   - silent trim: A watch passes over trimmed events instead of failing.
//   - premature mark: A mark covers an event that the watch has not delivered.
//   - stale mark: A mark is below the position that was passed to Watch, an earlier event or an earlier mark.
//   - stalled watch: After healing, an open watch is behind, and neither advances nor fails within [Liveness].
func Stream(t testing.TB, c *dist.Cluster, gaps Gaps, dial func(*dist.Node) (StreamClient, error), opts ...Option) *Workload {
	t.Helper()
	g := newStream(gaps)
	g.lean = scope.Of(t).Lean
	w := clients.Workload{
		Name: "stream", Model: string(gaps), Optional: []reflect.Type{reflect.TypeFor[deleter](), reflect.TypeFor[trimmer]()},
		NoReaders: true, Background: g.addWatchers, NeedsFinalRead: true, EvidenceItems: g.padding.evidenceItems,
	}
	running := start(t, c, w, dial, opts, func(o clients.Options) clients.Generator {
		// Trims hide bugs that affect old events, and padding slows the system down, so only some runs use them.
		r := rand.New(rand.NewPCG(o.Seed, math.MaxUint64))
		g.trimEvery = []int{0, eagerTrims, lazyTrims}[r.IntN(3)]
		if o.ValueSize > 0 {
			g.padding.vary(sizesOf(o))
		} else if r.IntN(3) == 0 && !g.lean {
			g.padding.enable()
		}
		return g
	})
	// Find the size limit before any fault can be mistaken for one.
	running.driver.Within(running.driver.Timeout, func() bool { return !g.begun.fired() || g.padding.settled() })
	return running
}

const (
	// The average number of writes between trims. Eager trims race with watches. Lazy trims leave events for faults to
	// destroy.
	eagerTrims = 15
	lazyTrims  = 60
	maxRecent  = 1000 // the maximum length of stream.recent
)

// stream generates the writes of a Stream workload. The reads are in watchers.go.
type stream struct {
	items            // generates the values; keys use the same prefix
	lean        bool // see scope.Terms
	gaps        Gaps
	padding     padder
	trimEvery   int // the average number of writes between trims; 0 means never
	trimWorks   bool
	firstHealed oplog.Value // the first value published after healing; 0 until then

	active   [4]streamKey
	lastKey  oplog.Value
	unplaced map[[2]oplog.Value]bool // by key and value: the pending and acknowledged writes whose position is unknown

	// Positions.
	origin  uint64 // just before the first event; earlier workloads may have trimmed the stream
	trimmed uint64 // the highest position passed to Trim
	passed  uint64 // every event up to here has been delivered to some watch
	newest  uint64
	recent  []uint64 // the positions of the latest events up to passed

	watchers  map[string][]*watcher // by node
	begun     signal                // closed at the first acknowledgement
	finishing signal                // closed by Finish
	ended     signal                // closed when the sentinel is acknowledged

	// The final read ends at the sentinel, which is the last event published.
	recovery clients.Recovery
	sentinel oplog.Value // the value of the last attempt to publish it; 0 if there was none, or it failed
	end      uint64      // the sentinel's position; 0 if unknown
	gained   int         // counts progress toward the sentinel
}

// A streamKey is deleted at most once, so that each delete event is unique, as each value is.
type streamKey struct {
	number          oplog.Value
	writes          int // writes remaining
	exists, deleted bool
}

func newStream(gaps Gaps) *stream {
	return &stream{
		items: items{prefix: newPrefix()}, gaps: gaps, unplaced: make(map[[2]oplog.Value]bool), watchers: make(map[string][]*watcher),
		begun: make(signal), finishing: make(signal), ended: make(signal),
	}
}

// floor returns the lowest position after which the system must still have every event.
func (g *stream) floor() uint64 { return max(g.origin, g.trimmed) }

func (g *stream) Next(turn clients.Turn) []oplog.Step {
	r := turn.Rand
	_, trims := turn.Adapter.(trimmer)
	_, deletes := turn.Adapter.(deleter)
	if turn.Healed && g.firstHealed == 0 {
		g.firstHealed = g.last + 1
	}
	// A trim after healing would destroy the evidence of a loss, so trim then only if Trim has never succeeded.
	if trims && turn.Want == clients.Anything && !(turn.Healed && g.trimWorks) {
		if through := g.nextTrim(r); through > g.trimmed {
			g.trimmed = through
			return []oplog.Step{{Func: oplog.Trim, Key: oplog.Nil, Value: oplog.Nil, Position: through}}
		}
	}
	k := &g.active[r.IntN(len(g.active))]
	if deletes && k.exists && !k.deleted && r.IntN(2) == 0 {
		k.deleted = true
		return g.write(oplog.Delete, k.number, oplog.Nil)
	}
	if k.writes == 0 {
		g.lastKey++
		*k = streamKey{number: g.lastKey, writes: 1 + r.IntN(8)}
	}
	k.writes--
	g.last++
	g.padding.choose(g.last, turn.Node)
	return g.write(oplog.Publish, k.number, g.last)
}

// nextTrim returns the position to trim through, or 0 for no trim. At least one delivered event remains.
func (g *stream) nextTrim(r *rand.Rand) (through uint64) {
	every := g.trimEvery
	if !g.trimWorks { // trim often, so that even a short run notices a Trim that never works
		every = min(every, 3)
	}
	if every == 0 || len(g.recent) < 2 || r.IntN(every) > 0 {
		return 0
	}
	if g.trimEvery == lazyTrims {
		return g.recent[len(g.recent)/4]
	}
	return g.recent[len(g.recent)-2-r.IntN(min(len(g.recent)-1, every))]
}

// fresh reports whether an event was published after healing.
func (g *stream) fresh(s oplog.Step) bool { return g.firstHealed != 0 && s.Value >= g.firstHealed }

func (g *stream) write(f oplog.Func, key, value oplog.Value) []oplog.Step {
	g.unplaced[[2]oplog.Value{key, value}] = true
	return []oplog.Step{{Func: f, Key: key, Value: value}}
}

// parseValue returns the value that was published as got. Any other nonempty string is recorded as a symbol.
func (g *stream) parseValue(got string, symbols *oplog.Symbols) oplog.Value {
	if got == "" {
		return oplog.Nil
	}
	head, _, _ := strings.Cut(got, padByte)
	v, _ := g.parse(head, symbols)
	if head != g.text(v) || got[len(head):] != g.padding.pad(v, head) {
		return symbols.Value(fmt.Sprintf("%d bytes: %.100s", len(got), got))
	}
	return v
}

func (g *stream) Perform(ctx context.Context, adapter any, steps []oplog.Step) (_ clients.Result, err error) {
	var position uint64
	switch s := steps[0]; s.Func {
	case oplog.Trim:
		return nil, adapter.(trimmer).Trim(ctx, s.Position)
	case oplog.Delete:
		position, err = adapter.(deleter).Delete(ctx, g.text(s.Key))
	default:
		text := g.text(s.Value)
		position, err = adapter.(StreamClient).Publish(ctx, g.text(s.Key), text+g.padding.pad(s.Value, text))
	}
	return func(op *oplog.Op, _ *oplog.Symbols) clients.Sequel {
		op.Steps[0].Position = position
		return nil
	}, err
}

func (g *stream) Done(_ *oplog.Log, op *oplog.Op) {
	s := op.Steps[0]
	switch {
	case s.Func == oplog.Trim:
		g.trimWorks = g.trimWorks || op.Outcome == oplog.OK
	case s.Func == oplog.Watch, s.Func == oplog.Mark:
	case op.Outcome != oplog.OK:
		delete(g.unplaced, [2]oplog.Value{s.Key, s.Value})
		g.sentinel, g.end = 0, 0
	case s.Position != 0:
		delete(g.unplaced, [2]oplog.Value{s.Key, s.Value})
		g.newest = max(g.newest, s.Position)
		if s.Value == g.sentinel {
			g.end = s.Position
		}
	}
	if s.Func != oplog.Publish {
		return
	}
	g.padding.observe(op)
	if op.Outcome == oplog.OK {
		g.published(s)
	}
}

func (g *stream) published(s oplog.Step) {
	before := max(s.Position, 1) - 1
	if !g.begun.fired() {
		g.origin, g.passed = before, before
		close(g.begun)
	}
	g.origin = min(g.origin, before)
	for i := range g.active {
		if k := &g.active[i]; k.number == s.Key {
			k.exists = true
		}
	}
	if s.Value == g.sentinel {
		g.gained++
		close(g.ended)
	}
}

func (g *stream) Finish(r clients.Recovery) {
	g.recovery = r
	close(g.finishing)
}

// Final publishes the sentinel, under a key of its own. No event follows it, because another event would wake a
// watch that has missed its notification.
func (g *stream) Final(turn clients.Turn) []oplog.Step {
	if g.sentinel != 0 {
		return nil
	}
	g.lastKey++
	g.last++
	g.sentinel = g.last
	g.padding.choose(g.sentinel, turn.Node)
	return g.write(oplog.Publish, g.lastKey, g.sentinel)
}
