package history

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/eventually"
)

// inFakeTime runs f in a synctest bubble, and compares its failures with want.
func inFakeTime(t *testing.T, f func(*judge), want ...string) {
	t.Helper()
	j := new(judge)
	synctest.Test(t, func(t *testing.T) {
		j.TB = t
		f(j)
	})
	compare(t, j, want)
}

// timed is a test with a -timeout.
type timed struct {
	testing.TB
	deadline time.Time
}

func (t timed) Deadline() (time.Time, bool) { return t.deadline, true }

// reader is a client whose reads return err after a delay.
func reader(delay time.Duration, err error) func(context.Context, *Client[int, int]) {
	return func(ctx context.Context, c *Client[int, int]) {
		c.Read(0, func() (int, error) {
			select {
			case <-time.After(delay):
				return 0, err
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		})
	}
}

func TestAwaitGivesUpBeforeTimeout(t *testing.T) {
	inFakeTime(t, func(j *judge) {
		deadline := time.Now().Add(time.Hour)
		h := New[int, int](timed{j, deadline})
		h.Clients(1, reader(time.Minute, errors.New("no leader")))
		h.Clients(1, reader(time.Minute, errors.New("disk full")))
		if err := h.Await(3)(j.Context()); err == nil || time.Until(deadline) != 10*time.Second {
			t.Errorf("%v before the deadline: %v", time.Until(deadline), err)
		}
	}, "0 of 3 answers: -timeout", "no leader", "disk full", "awaiting a response: 2 of 2 clients")

	inFakeTime(t, func(j *judge) { // progress may use nearly all the time
		h := New[int, int](timed{j, time.Now().Add(time.Minute)})
		h.Clients(1, reader(time.Second, nil))
		if err := h.Await(58)(j.Context()); err != nil || !strings.Contains(j.logs.String(), "reads: 58 answered") {
			t.Errorf("%v, log %q", err, &j.logs)
		}
	})
}

func TestAwaitNothing(t *testing.T) {
	inFakeTime(t, func(j *judge) { New[int, int](j).Await(0)(j.Context()) }, "nothing to wait for")
	inFakeTime(t, func(j *judge) { New[int, int](j).Await(1)(j.Context()) }, "no client is running")
	inFakeTime(t, func(j *judge) {
		h := New[int, int](j)
		h.Clients(1, reader(time.Second, nil))
		h.Stop()
		h.Clients(1, reader(time.Second, nil))
		h.Await(1)(j.Context())
	}, "no client is running", "would never run")

	inFakeTime(t, func(j *judge) { // a schedule in the background may outlast the clients
		h := New[int, int](j)
		h.Stop()
		go h.Await(1)(j.Context())
		synctest.Wait()
	})
}

func TestClientsInCleanup(t *testing.T) {
	for early := range 3 { // how many steps the test function takes itself
		inFakeTime(t, func(j *judge) {
			var h *History[int, int]
			steps := []func(){
				func() { h = New[int, int](j) },
				func() { h.Clients(2, reader(time.Second, nil)) },
				func() {
					if err := h.Await(10)(context.Background()); err != nil || len(h.Operations()) < 10 {
						t.Errorf("%d operations: %v", len(h.Operations()), err)
					}
				},
			}
			for _, step := range steps[:early] {
				step()
			}
			j.Cleanup(func() {
				for _, step := range steps[early:] {
					step()
				}
			})
		})
	}
}

// thirdTry waits for a condition that holds at the third try.
func thirdTry(t testing.TB) {
	tries := 0
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if tries++; tries < 3 || t.Context().Err() != nil {
			t.Errorf("try %d: %v", tries, t.Context().Err())
		}
	})
}

func waitInCleanup(ctx context.Context, file string) (struct{}, error) {
	t := dist.T(ctx)
	t.Cleanup(func() {
		thirdTry(t)
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Error(err)
		}
	})
	return struct{}{}, nil
}

//dist:nodes=2
func TestWaitInCleanup(t *testing.T) {
	file := filepath.Join(t.TempDir(), "waited")
	t.Cleanup(func() {
		if _, err := os.Stat(file); err != nil {
			t.Errorf("the node's cleanup did not finish: %v", err)
		}
	})
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), waitInCleanup, file); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		thirdTry(t)
		looks := 0
		Agree(t, time.Minute, c.Nodes(), func(ctx context.Context, n *dist.Node) (int, string, error) {
			looks++
			state, err := dist.Call(ctx, n, misbehave, "")
			return min(looks, 5), state, err
		})
	})
}

func TestLimitBeyondTimeout(t *testing.T) {
	for limit, want := range map[time.Duration]string{59 * time.Second: "59s", time.Hour: "50s (-timeout leaves less than 1h0m0s)"} {
		synctest.Test(t, func(t *testing.T) {
			thirdTry(t) // a bubble has no Deadline
			ctx, cancel := eventually.Context(timed{t, time.Now().Add(time.Minute)}, limit)
			defer cancel()
			began := time.Now()
			<-ctx.Done()
			if got := context.Cause(ctx).Error(); got != want || !strings.HasPrefix(want, time.Since(began).String()) {
				t.Errorf("after %v: %s, want %s", time.Since(began), got, want)
			}
		})
	}
}
