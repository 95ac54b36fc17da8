package checktest

import (
	"slices"
	"sort"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
)

// A Stream describes a log that skips whatever its model allows.
type Stream struct {
	Model       string
	NoPositions bool // writes do not return their positions
	Seed        uint64
}

type stream struct {
	Stream
	*world
	ops int // clients stop after this many operations

	events  []oplog.Step
	latest  map[oplog.Value]uint64 // by key: the position of its last event
	trimmed uint64

	writes        oplog.Value
	passed, tried uint64 // the highest position that watches have passed, and that a trim has requested
}

// History returns a history of a little more than n operations, most of them deliveries.
func (d Stream) History(n int) *oplog.Log {
	s := &stream{Stream: d, world: newWorld("stream", d.Model, d.Seed), ops: n, latest: make(map[oplog.Value]uint64)}
	for range 4 {
		s.write()
		s.watch(0)
	}
	s.run()
	s.healed = true
	s.request(oplog.Step{Func: oplog.Publish, Key: -1, Value: -1}, s.serve, func(oplog.Op) { s.watch(s.tried) })
	s.run()
	return &s.log
}

func (s *stream) over() bool { return len(s.log.Ops) >= s.ops }

func (s *stream) write() {
	if s.over() {
		return
	}
	s.writes++
	step := oplog.Step{Func: oplog.Publish, Key: s.writes/8 + oplog.Value(s.IntN(2)), Value: s.writes}
	switch {
	case s.writes%8 == 4:
		step = oplog.Step{Func: oplog.Delete, Key: s.writes / 8, Value: oplog.Nil}
	case s.IntN(30) == 0:
		step, s.tried = oplog.Step{Func: oplog.Trim, Key: oplog.Nil, Value: oplog.Nil, Position: s.passed}, s.passed
	}
	s.request(step, s.serve, func(oplog.Op) { s.write() })
}

func (s *stream) serve(step *oplog.Step) {
	if step.Func == oplog.Trim {
		s.trimmed = max(s.trimmed, step.Position)
		return
	}
	e := *step
	e.Func, e.Position = oplog.Deliver, uint64(3*len(s.events)+1+s.IntN(3))
	s.events, s.latest[e.Key] = append(s.events, e), e.Position
	if !s.NoPositions {
		step.Position = e.Position
	}
}

// read returns the server's next message to a watch: events, and sometimes a mark.
func (s *stream) read(after uint64) []oplog.Step {
	after = max(after, s.trimmed)
	batch := slices.Clone(s.events[sort.Search(len(s.events), func(i int) bool { return s.events[i].Position > after }):])
	if s.Model == check.SkipsSuperseded {
		batch = slices.DeleteFunc(batch, func(e oplog.Step) bool { return s.latest[e.Key] > e.Position })
	}
	if s.IntN(20) == 0 {
		batch = append(batch, oplog.Step{Func: oplog.Mark, Key: oplog.Nil, Value: oplog.Nil, Position: uint64(3 * len(s.events))})
	}
	return batch
}

func (s *stream) watch(after uint64) {
	s.feed(s.begin(oplog.Step{Func: oplog.Watch, Key: oplog.Nil, Value: oplog.Nil, Position: after}), after)
}

// feed sends a watch its next message.
func (s *stream) feed(watch oplog.Op, cursor uint64) {
	if s.Model == check.NoGaps && cursor < s.trimmed {
		watch.Outcome = oplog.Failed
		s.end(watch)
		s.watch(s.tried)
		return
	}
	batch := s.read(cursor)
	if s.unlucky(10) { // the rest comes later, if it still exists
		batch = batch[:len(batch)/2]
	}
	s.after(s.delay(), func() {
		for _, step := range batch {
			s.end(oplog.Op{Client: watch.Client, Outcome: oplog.OK, Call: s.now, Steps: []oplog.Step{step}})
			cursor, s.passed = step.Position, max(s.passed, step.Position)
		}
		switch {
		case s.over():
			s.end(watch)
		case s.unlucky(50):
			s.end(watch)
			s.watch(cursor - min(cursor, s.Uint64N(50)))
		default:
			s.feed(watch, cursor)
		}
	})
}
