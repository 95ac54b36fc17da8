package execute

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/sleep"
)

// expect returns a function that waits for an event. A role's holder is new if it is first seen after
// the call of expect.
func (x *Executor) expect(e faultplan.Event, every time.Duration) (wait func()) {
	var before holders
	if e.New != "" {
		before = x.look(e.New)
	}
	return func() {
		if e.New != "" {
			x.poll(x.paced(faultplan.WaitTimeout), every, func() bool { return x.look(e.New).handovers > before.handovers })
		}
		if e.Answers > 0 {
			x.awaitAnswers(x.answers() + e.Answers)
		}
	}
}

func (x *Executor) answers() int {
	_, answers := x.Clients.Counts()
	return answers
}

// answersPerRound is the number of awaited answers for which a step may wait one more faultplan.WaitTimeout.
const answersPerRound = 200

// maxAnswerWait keeps a step that waits for many answers from a slow system well within the trial's timeout.
const maxAnswerWait = time.Minute

// awaitAnswers waits until the clients have had n answers in all. It waits longer as long as their pace will soon get them there,
// so that a step means the same on a busy machine.
func (x *Executor) awaitAnswers(n int) {
	round := x.paced(faultplan.WaitTimeout)
	for rounds := min(2+(n-x.answers())/answersPerRound, int(maxAnswerWait/round)-1); rounds >= 0; rounds-- {
		before := x.answers()
		if x.answered(n, round) {
			return
		}
		if now := x.answers(); now+rounds*(now-before) < n {
			return
		}
	}
}

// answered lets the clients run at full speed until they have had n answers in all, and reports whether they did so within limit.
func (x *Executor) answered(n int, limit time.Duration) bool {
	defer x.Clients.Hurry()()
	ctx, cancel := context.WithTimeout(x.ctx, limit)
	defer cancel()
	return x.Clients.AwaitAnswers(ctx, n) == nil
}

// maxSlowness limits how much longer steps wait for a slow system.
const maxSlowness = 10

// Observe notes how long the system has taken to serve its first write, or to restart a node. Steps wait longer for a slow
// system.
func (x *Executor) Observe(took time.Duration) {
	for slowest := x.slowest.Load(); int64(took) > slowest && !x.slowest.CompareAndSwap(slowest, int64(took)); {
		slowest = x.slowest.Load()
	}
}

// paced scales a timeout that suits a system which recovers within a second to the observed speed of the system under test.
func (x *Executor) paced(limit time.Duration) time.Duration {
	return time.Duration(float64(limit) * min(max(time.Duration(x.slowest.Load()).Seconds(), 1), maxSlowness))
}

// poll waits until a condition holds, or until limit has passed.
func (x *Executor) poll(limit, every time.Duration, holds func() bool) {
	for began := time.Now(); x.ctx.Err() == nil && !holds() && time.Since(began) < limit; {
		x.sleep(every)
	}
}

func (x *Executor) sleep(d time.Duration) { sleep.For(x.ctx, d) }

// A turn is a lock whose acquisition can time out. Unlike a mutex, it lets fake time advance while a goroutine waits for it.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) lock()       { t <- struct{}{} }
func (t turn) unlock()     { <-t }
func (t turn) taken() bool { return len(t) > 0 }

// lockWithin reports whether it acquired the lock within limit.
func (t turn) lockWithin(limit time.Duration) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-time.After(limit):
		return false
	}
}
