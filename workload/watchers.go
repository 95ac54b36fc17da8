package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

// A behavior is how a watcher behaves. Each node has one watcher with each behavior.
type behavior int

const (
	steady    behavior = iota // resumes where it was
	slow                      // also stops reading now and then, so that the system has to buffer
	restless                  // keeps starting over, at any position
	rereading                 // does the final read
	behaviors
)

// These limits keep the size of a history linear in the number of writes, no matter what the
// adapter emits.
const (
	maxRestless  = 100  // events in one watch of a restless watcher
	maxMarks     = 32   // progress marks recorded between two events
	maxAnomalous = 1000 // anomalous events recorded in one watch
)

// A watcher opens one watch after another on a node. The driver's mutex guards it.
type watcher struct {
	*stream
	node     string
	behavior behavior
	cursor   uint64 // the position that the watcher has reached
	served   bool   // some watch has delivered an event
	failures int    // failed watches and dials since the last event
	nextNap  time.Time
	crawls   bool // a slow watcher does not catch up after its current nap

	// The state of the open watch.
	due                      bool // the watch must reach the sentinel, or fail
	late                     bool // the watch began after healing
	events, marks, anomalous int
}

func (g *stream) addWatchers(node string) (sessions []clients.Sequel) {
	for h := range behaviors {
		w := &watcher{stream: g, node: node, behavior: h}
		g.watchers[node], sessions = append(g.watchers[node], w), append(sessions, w.run)
	}
	return sessions
}

func (w *watcher) run(s *clients.Session) {
	begin := w.begun
	if w.behavior == rereading {
		begin = w.ended
	}
	select {
	case <-begin:
	case <-s.Context().Done():
	}
	s.Sync(func(*rand.Rand) { w.cursor = w.floor() })
	for attempt := 1; s.Context().Err() == nil; attempt++ {
		if s.Connect() {
			w.watch(s, attempt)
		} else {
			s.Sync(func(*rand.Rand) { w.failures++ })
		}
	}
}

// watch runs one watch.
func (w *watcher) watch(s *clients.Session, attempt int) {
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	leave := func() {
		if w.behavior == restless && !w.finishing.fired() {
			cancel()
		}
	}
	var after uint64
	var stay time.Duration
	s.Sync(func(r *rand.Rand) {
		after, stay = w.open(r), between(r, 20*time.Millisecond, 420*time.Millisecond)
		if w.lean { // otherwise restless watchers would take most of the time
			stay *= 8
		}
		if !w.served { // the system may need longer than stay to open a watch
			stay *= time.Duration(min(attempt, 10))
		}
	})
	defer time.AfterFunc(stay, leave).Stop()
	began := time.Now()
	s.Listen(ctx, clients.Subscription{
		Method: "Watch", Step: oplog.Step{Func: oplog.Watch, Key: oplog.Nil, Value: oplog.Nil, Position: after}, Fresh: w.fresh, Ended: w.close,
		Call: func(ctx context.Context, adapter any, push func(clients.Push)) error {
			return adapter.(StreamClient).Watch(ctx, after, func(e Event) {
				if e.Key == "" && e.Value != "" || e.Key != "" && e.Position == 0 {
					s.Break(clients.Misuse(fmt.Sprintf("the adapter's Watch emitted an event with position %d and key %.40q: give it a positive position, and the key that it was published with", e.Position, e.Key)))
					return
				}
				push(func(symbols *oplog.Symbols) (oplog.Step, bool) {
					if w.events >= maxRestless {
						leave()
					}
					return w.receive(e, symbols)
				})
				if w.behavior == slow {
					w.nap(ctx, s)
				}
			})
		},
	})
	if ctx.Err() != nil {
		w.finishing.sleep(s.Context(), stay-time.Since(began))
	}
}

// open returns the position after which the next watch begins.
func (w *watcher) open(r *rand.Rand) uint64 {
	// The first attempt to resume may ask for trimmed events, to see how the system answers.
	if w.failures > 1 || w.finishing.fired() {
		w.cursor = max(w.cursor, w.trimmed)
	}
	if w.behavior == restless && !w.finishing.fired() {
		starts := []uint64{w.cursor, w.floor(), w.newest} // this node may not have w.newest yet
		if len(w.recent) > 0 {
			starts = append(starts, w.recent[len(w.recent)-1-r.IntN(min(len(w.recent), 2*eagerTrims))])
		}
		w.cursor = starts[r.IntN(len(starts))]
	}
	w.due, w.late = w.behavior == rereading || !w.ended.fired(), w.firstHealed != 0
	w.events, w.marks, w.anomalous = 0, 0, 0
	return w.cursor
}

// close marks a watch as Final if it was due. A watch on a node that is not required to serve
// counts only if it reached the sentinel.
func (w *watcher) close(op *oplog.Op) {
	op.Final = w.due && w.ended.fired() && (w.arrived() || slices.Contains(w.recovery.Sound, w.node))
	w.due = false
	if op.Outcome != oplog.OK {
		w.failures++
	}
}

// receive is the clients.Push for an event.
func (w *watcher) receive(e Event, symbols *oplog.Symbols) (s oplog.Step, record bool) {
	s = oplog.Step{Func: oplog.Mark, Key: oplog.Nil, Value: oplog.Nil, Position: e.Position}
	if e.Key != "" {
		key, foreign := w.parse(e.Key, symbols)
		if foreign {
			return s, false
		}
		s.Func, s.Key, s.Value = oplog.Deliver, key, w.parseValue(e.Value, symbols)
	}
	switch {
	case s.Func == oplog.Mark && (e.Position == w.cursor || e.Position > w.cursor && w.marks == maxMarks):
		return s, false
	case e.Position <= w.cursor, w.events > int(w.last+w.lastKey): // out of order, or more events than there were writes
		w.anomalous++
		return s, w.anomalous <= maxAnomalous
	case s.Func == oplog.Mark:
		w.marks++
	default:
		w.events++
		w.marks, w.failures, w.served = 0, 0, true
		if w.due && !w.arrived() {
			w.gained++
		}
	}
	if w.cursor <= w.passed && w.passed < e.Position {
		w.passed = e.Position
		if s.Func == oplog.Deliver {
			w.recent = append(w.recent[max(0, len(w.recent)+1-maxRecent):], e.Position)
		}
	}
	w.cursor = e.Position
	return s, true
}

// nap blocks the watch for most of the time. Between naps it either catches up, or crawls, so that the system's buffers stay full
// although events flow.
func (w *watcher) nap(ctx context.Context, s *clients.Session) {
	var length time.Duration
	s.Sync(func(r *rand.Rand) {
		if now := time.Now(); now.After(w.nextNap) {
			length = between(r, 100*time.Millisecond, 1500*time.Millisecond)
			w.nextNap = now.Add(length + between(r, 100*time.Millisecond, 500*time.Millisecond))
			w.crawls = r.IntN(2) == 0
		} else if w.crawls {
			length = between(r, 20*time.Millisecond, 200*time.Millisecond)
		}
	})
	w.finishing.sleep(ctx, length)
}

// arrived reports whether the watcher has reached the sentinel.
func (w *watcher) arrived() bool { return w.end != 0 && w.cursor >= w.end }

func (g *stream) Progress() (int, clients.Finality) {
	state, reread := clients.Finished, false
	if len(g.unplaced) > 0 && g.gaps != SkipsSuperseded {
		state = clients.Lacking
	}
	for node, watchers := range g.watchers {
		reread = reread || watchers[rereading].arrived()
		state = min(state, g.progressOn(node))
	}
	if !g.ended.fired() || !reread && state != clients.Overdue {
		state = clients.Unfinished
	}
	return g.gained, state
}

// progressOn returns the state of the final read on one node.
func (g *stream) progressOn(node string) clients.Finality {
	watchers := g.watchers[node]
	reader, sound := watchers[rereading], slices.Contains(g.recovery.Sound, node)
	// A reader that keeps failing has an open watch now and then. Do not wait for such a watch.
	behind := func(w *watcher) bool { return w.due && !w.arrived() && (w != reader || w.failures == 0) }
	takesWatches := reader.served || slices.ContainsFunc(watchers, func(w *watcher) bool { return w.late && w.events > 0 && w.arrived() })
	switch {
	case sound && slices.ContainsFunc(watchers, behind):
		return clients.Overdue
	case reader.arrived():
		return clients.Finished
	case sound && (reader.failures == 0 || takesWatches):
		return clients.Unfinished // a node that serves some events must serve all of them
	case slices.Contains(g.recovery.Serving, node):
		return clients.Lacking // the node may have stepped down since
	}
	return clients.Finished
}
