package explore

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/testenv"
)

//dist:nodes=1
func TestHistoryEarnsItsPass(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	// Each row says how reads and writes go, before and after a restart.
	for _, test := range []struct {
		reads, writes [2]string
		want          string // the start of the failure's signature
	}{
		{[2]string{"ok", "ok"}, [2]string{"ok", "ok"}, ""},
		{[2]string{"ok", "ok"}, [2]string{"none", "none"}, ""},
		{[2]string{"ok", "hang"}, [2]string{"ok", "none"}, ""},
		{[2]string{"ok", "exit"}, [2]string{"ok", "exit"}, ""},
		{[2]string{"ok", "ok"}, [2]string{"refused", "refused"}, "history: liveness: never served"},
		{[2]string{"none", "none"}, [2]string{"none", "none"}, "history: liveness: never served"},
		{[2]string{"ok", "ok"}, [2]string{"ok", "refused"}, "history: liveness: no service"},
		{[2]string{"ok", "refused"}, [2]string{"ok", "ok"}, "history: liveness: no service"},
		{[2]string{"ok", "hang"}, [2]string{"none", "none"}, "history: liveness: no service"},
		{[2]string{"ok", "ok"}, [2]string{"ok", "panic"}, "a client panicked: short reply"},
	} {
		t.Run(fmt.Sprint(test.reads, test.writes), func(t *testing.T) {
			t.Parallel()
			o := replaySteps(t, `{"kind":"kill","nodes":["node-1"]}`, func(t *T) {
				c, h := dist.Require(t), history.New[int, int](t)
				if strings.Contains(test.want, "liveness") {
					h.Liveness(500 * time.Millisecond)
				}
				var restarts atomic.Int32
				noticed := make(chan struct{})
				notice, tick := sync.OnceFunc(func() { close(noticed) }), time.Tick(5*time.Millisecond)
				h.Clients(1, func(ctx context.Context, me *history.Client[int, int]) {
					<-tick
					phase := restarts.Load()
					if phase > 0 {
						notice()
					}
					operate(ctx, me.Write, test.writes[phase])
					operate(ctx, me.Read, test.reads[phase])
				})
				t.Faults(c, Started(func(context.Context, *dist.Node) error {
					restarts.Store(1)
					<-noticed
					return nil
				}))
			})
			if got := o.Failure.Signature; !strings.HasPrefix(got, test.want) || (o.Verdict == judge.Passed) != (test.want == "") {
				t.Errorf("got %v with %q, want %q:\n%s", o.Verdict, got, test.want, o.Log)
			}
		})
	}
}

func operate(ctx context.Context, record func(int, func() (int, error)), how string) {
	if how == "none" {
		return
	}
	record(0, func() (int, error) {
		switch how {
		case "refused":
			return 0, history.ErrNotDone
		case "hang":
			<-ctx.Done()
		case "exit":
			runtime.Goexit()
		case "panic":
			panic("short reply")
		}
		return 0, ctx.Err()
	})
}

func TestHistoryOfRefusalsIsNotChecked(t *testing.T) {
	for liveness, want := range map[time.Duration]judge.Verdict{time.Second: judge.Unknown, 0: judge.Passed} {
		wantOutcome(t, tryOnce(t, func(t *T) {
			h := history.New[int, int](t)
			h.Liveness(liveness)
			h.Write(0, func() (int, error) { return 0, history.ErrNotDone })
		}), want, "")
	}
}

func TestClientsOutliveAPanic(t *testing.T) {
	o := tryOnce(t, func(t *T) {
		h := history.New[int, int](t)
		h.Write(0, func() (int, error) { return 0, nil })
		var panicking sync.WaitGroup
		panicking.Add(3)
		h.Clients(4, func(ctx context.Context, me *history.Client[int, int]) {
			if me.ID < 3 {
				defer panicking.Done()
				panic([]string{"short reply", "short reply", "negative balance"}[me.ID])
			}
			operate(ctx, me.Read, "ok")
		})
		panicking.Wait()
		if err := h.Await(1000)(t.Context()); err != nil {
			t.Error(err)
		}
	})
	if len(o.Failures) != 2 || !strings.Contains(o.Log, "short reply") || !strings.Contains(o.Log, "negative balance") {
		t.Errorf("want each panic once:\n%s", o.Log)
	}
}
