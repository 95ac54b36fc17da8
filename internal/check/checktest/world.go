package checktest

import (
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// A world is a discrete-event simulation of clients that reach one correct server over a bad network.
type world struct {
	*rand.Rand
	log     oplog.Log
	now     time.Duration
	agenda  []task // the latest first
	healed  bool   // no more pauses or errors; operations are Final
	clients int
}

type task struct {
	at  time.Duration
	run func()
}

const (
	timeout  = 50 * time.Millisecond // a client's timeout
	maxPause = 300 * time.Millisecond
)

func newWorld(workload, model string, seed uint64) *world {
	return &world{Rand: rand.New(rand.NewPCG(seed, 0)), log: oplog.Log{Workload: workload, Model: model, Initial: oplog.Nil, Liveness: time.Second}}
}

func (w *world) after(d time.Duration, run func()) {
	at := w.now + d
	w.agenda = slices.Insert(w.agenda, sort.Search(len(w.agenda), func(i int) bool { return w.agenda[i].at <= at }), task{at, run})
}

// run returns when nothing is left to do.
func (w *world) run() {
	for len(w.agenda) > 0 {
		next := w.agenda[len(w.agenda)-1]
		w.agenda, w.now = w.agenda[:len(w.agenda)-1], next.at
		next.run()
	}
}

// unlucky is true once in n times, until healing.
func (w *world) unlucky(n int) bool { return !w.healed && w.IntN(n) == 0 }

// delay returns the time that a message takes, with the pauses of its sender and its receiver.
func (w *world) delay() time.Duration {
	if w.unlucky(40) {
		return time.Duration(w.Int64N(int64(maxPause)))
	}
	return time.Duration(1 + w.Int64N(int64(time.Millisecond)))
}

func (w *world) begin(step oplog.Step) oplog.Op {
	w.clients++
	return oplog.Op{Client: w.clients, Outcome: oplog.OK, Final: w.healed, Call: w.now, Steps: []oplog.Step{step}}
}

func (w *world) end(op oplog.Op) {
	op.Return = w.now
	w.log.Ops = append(w.log.Ops, op)
}

// request sends a step to the server, where serve puts the result into it. The request may be rejected or lost, or
// take effect after the client has given up.
func (w *world) request(step oplog.Step, serve func(*oplog.Step), then func(oplog.Op)) {
	op, there, back := w.begin(step), w.delay(), w.delay()
	wait := there + back
	switch {
	case w.unlucky(30):
		op.Outcome = oplog.Failed
	case w.unlucky(30):
		op.Outcome, wait = oplog.Indeterminate, timeout
	default:
		w.after(there, func() { serve(&step) })
		if wait > timeout && w.unlucky(2) { // a client that is itself paused may not notice its deadline
			op.Outcome, wait = oplog.Indeterminate, timeout
		}
	}
	w.after(wait, func() {
		if op.Outcome == oplog.OK {
			op.Steps[0] = step
		}
		w.end(op)
		then(op)
	})
}
