package workload_test

import (
	"cmp"
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// Writes take effect although their clients see a timeout or a reset. That is not an anomaly.
//
//dist:nodes=1 program=kv
func TestLostReplies(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, j := dist.Require(t), &judge{TB: t}
	w := workload.Register(j, c, dialKV, workload.Timeout(20*time.Millisecond))
	nemesis.Run(t, c, nemesis.Options{Rounds: 4, Lasting: [2]time.Duration{10 * time.Millisecond, 60 * time.Millisecond}, After: w.Await(200)},
		nemesis.LostReplies(nemesis.Any), nemesis.CutClient(nemesis.Any))
	c.Client().Link(c.Node(0)).Replies().Sever() // for Check to heal
	w.Check()
	if j.want(); !regexp.MustCompile(`valid: .* 0 failed, [1-9]\d* indeterminate`).MatchString(j.logs.String()) {
		t.Errorf("want a valid history with unknown outcomes:\n%s", &j.logs)
	}
}

// A history of the test's own may read what a write without a reply has written.
//
//dist:nodes=1 program=kv
func TestLostReplyInHistory(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, h := dist.Require(t), history.New[string, string](t)
	ask := func(request string, timeout time.Duration) (string, error) {
		client, err := dialKV(c.Node(0))
		if err != nil {
			return "", err
		}
		defer client.(kv).Close()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		return client.Get(ctx, request)
	}
	c.Client().Link(c.Node(0)).Replies().Sever()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if _, err := h.Write("v", func() (string, error) { return ask("k v", 20*time.Millisecond) }); err == nil || c.Faults()[0].Hits == 0 {
			t.Errorf("no reply was lost: %v", err)
		}
	})
	c.Heal()
	if got, err := h.Read("", func() (string, error) { return ask("k", time.Minute) }); got != "v" {
		t.Errorf("read %q, %v; want what was written", got, err)
	}
	history.Linearizable(h, func(string) string { return "k" }, func(value, write string) (string, string) {
		value = cmp.Or(write, value)
		return value, value
	})
}
