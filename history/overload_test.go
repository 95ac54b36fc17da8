package history

import (
	"context"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/sys/load"
)

// An outcome is a testing.TB that keeps its verdict.
type outcome struct {
	testing.TB
	failed, skipped bool
}

func (o *outcome) Errorf(string, ...any) { o.failed = true }
func (o *outcome) Failed() bool          { return o.failed }
func (o *outcome) Skipped() bool         { return o.skipped }

func (o *outcome) SkipNow() {
	o.skipped = true
	runtime.Goexit()
}

func TestOverloadedCheck(t *testing.T) {
	t.Setenv("DIST_STRICT", "0")
	load.Assumed = load.Starved
	defer func() { load.Assumed = load.Calm }()
	check := func(script string) func(testing.TB) {
		return func(t testing.TB) { Linearizable(play(t, script), byKey, register) }
	}
	long := strings.Repeat("x=1 x:1 ", 100)
	for name, test := range map[string]struct {
		run             func(testing.TB)
		failed, skipped bool
	}{
		"valid":                   {run: check("x=1 x:1")},
		"invalid":                 {run: check("x=1 x:2"), failed: true},
		"every read timed out":    {run: check("x=1 x:?"), skipped: true},
		"long, and never written": {run: check(strings.Repeat("x: ", 200)), failed: true},
		"no clients":              {run: func(t testing.TB) { Linearizable(New[op, string](t), byKey, register) }, failed: true},
		"the checker has no time": {run: func(t testing.TB) { linearizable(play(t, long), byKey, register, limits{memory: 1 << 20}) }, skipped: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := &outcome{TB: t}
			var wg sync.WaitGroup
			wg.Go(func() { test.run(o) })
			wg.Wait()
			if o.failed != test.failed || o.skipped != test.skipped {
				t.Errorf("failed: %t, skipped: %t; want %t and %t", o.failed, o.skipped, test.failed, test.skipped)
			}
		})
	}
}

// A named is a testing.TB with the name of a trial.
type named struct {
	testing.TB
	name string
}

func (n named) Name() string { return n.name }

func TestRecoveryIsRequired(t *testing.T) {
	const healing = time.Second
	for name, test := range map[string]struct {
		pause          time.Duration // between the first write and the second
		brief, damaged bool
		want           evidence.Cause // "" if the item is met
	}{
		"writes again":            {pause: 2 * time.Second},
		"writes again late":       {pause: 12 * time.Second},
		"too late for this trial": {pause: 12 * time.Second, brief: true, want: evidence.Chance},
		"writes only once":        {pause: time.Hour, want: evidence.Chance},
		"damaged":                 {pause: time.Hour, damaged: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := scope.Begin(scope.Trial{Name: t.Name() + "/trial", Limit: time.Hour, Brief: test.brief, Aborted: t.Context()})
				t.Cleanup(s.End)
				h := New[op, string](named{t, s.Name})
				h.Clients(1, func(ctx context.Context, c *Client[op, string]) {
					c.Write(op{"x", "1"}, func() (string, error) { return "", nil })
					select {
					case <-time.After(test.pause):
					case <-ctx.Done():
					}
				})
				time.Sleep(healing)
				if err := h.awaitRecovery(test.damaged); err != nil {
					t.Fatal(err)
				}
				switch got := s.Tally.Counts(); {
				case test.damaged:
					if got.EvidenceItems != nil || len(got.Excuses) != 1 || got.Excuses[0].Name != excuse.UnprovenRecovery.Name {
						t.Errorf("got %v and %v, want only an excuse", got.EvidenceItems, got.Excuses)
					}
				case len(got.EvidenceItems) != 1 || got.EvidenceItems[0].Name() != "request:recovery" || got.EvidenceItems[0].Cause != test.want:
					t.Errorf("got %v, want the cause %q", got.EvidenceItems, test.want)
				}
			})
		})
	}
}
