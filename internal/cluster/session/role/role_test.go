package role

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/session/poll"
)

type question = func(context.Context) (bool, error)

func yes(context.Context) (bool, error)  { return true, nil }
func no(context.Context) (bool, error)   { return false, nil }
func down(context.Context) (bool, error) { return true, poll.ErrDown }

func silent(ctx context.Context) (bool, error) {
	<-ctx.Done()
	return false, ctx.Err()
}

// changing answers as before until a time has passed, and then as after.
func changing(before question, at time.Duration, after question) question {
	began := time.Now()
	return func(ctx context.Context) (bool, error) {
		if time.Since(began) < at {
			return before(ctx)
		}
		return after(ctx)
	}
}

func await(t *testing.T, once bool, questions ...question) (holder int, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	var candidates []Candidate
	for i, q := range questions {
		candidates = append(candidates, Candidate{fmt.Sprint("node-", i+1), q})
	}
	began := time.Now()
	holder, err = Await(ctx, candidates, once)
	return holder, time.Since(began), err
}

func TestAwaitNoticesAHolderWithin30ms(t *testing.T) {
	const at = 1234 * time.Millisecond
	for name, c := range map[string]struct {
		since time.Duration
		make  func() []question
	}{
		"beside a silent node": {poll.Grace, func() []question { return []question{silent, yes, down} }},
		"beside a dead node":   {0, func() []question { return []question{no, yes, down} }},
		"after an election":    {at, func() []question { return []question{silent, changing(no, at, yes), no} }},
		"after two have led":   {at, func() []question { return []question{changing(yes, at, no), yes, no} }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				holder, took, err := await(t, false, c.make()...)
				if holder != 1 || err != nil || took < c.since || took > c.since+30*time.Millisecond {
					t.Errorf("Await = %d, %v after %v, want 1 within 30ms of %v", holder, err, took, c.since)
				}
			})
		})
	}
}

func TestTimeoutListsTheAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, err := await(t, false, yes, yes, no, down, silent)
		const want = "node-1: yes\nnode-2: yes\nnode-3: no\nnode-4: it is down\nnode-5: "
		// The last answer of the silent node is the timeout of either its question or the wait.
		if !errors.Is(err, ErrVacant) || !strings.Contains(err.Error(), want) || !strings.HasSuffix(err.Error(), "context deadline exceeded") {
			t.Errorf("Await = %v, want the answers\n%s", err, want)
		}
	})
}

func TestOnceDoesNotWaitForAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, took, err := await(t, true, no, down); !errors.Is(err, ErrVacant) || took != 0 {
			t.Errorf("Await = %v after %v, want ErrVacant at once", err, took)
		}
	})
}

func TestPanicReachesTheCaller(t *testing.T) {
	defer func() {
		if p := recover(); !strings.HasPrefix(fmt.Sprint(p), "broken") {
			t.Errorf("recovered %v, want the panic of the question", p)
		}
	}()
	await(t, false, func(context.Context) (bool, error) { panic("broken") })
}

// A lagging context reports its deadline, but ends only later, as when its timer is the second to fire.
type lagging struct {
	context.Context
	deadline time.Time
}

func (l lagging) Deadline() (time.Time, bool) { return l.deadline, true }

func TestTimeoutAtTheDeadlineIsNotANo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 305 * time.Millisecond
		ctx, cancel := context.WithTimeout(t.Context(), limit+time.Millisecond)
		defer cancel()
		deadline := time.Now().Add(limit)
		timesOut := func(context.Context) (bool, error) {
			<-time.After(time.Until(deadline))
			return false, errors.New("i/o timeout")
		}
		candidates := []Candidate{{"node-1", yes}, {"node-2", changing(yes, limit-poll.Interval, timesOut)}}
		if _, err := Await(lagging{ctx, deadline}, candidates, false); err == nil || !strings.Contains(err.Error(), "node-2: yes") {
			t.Errorf("Await = %v, want an error with both holders", err)
		}
	})
}
