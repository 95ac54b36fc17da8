package check_test

import (
	"bytes"
	"flag"
	"reflect"
	"testing"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/checktest"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
)

var simulations = flag.Uint64("simulations", 20, "seeds for each simulated stream and lock")

// A correct system passes, and fails as soon as its history claims a slightly stronger guarantee.
func TestSimulated(t *testing.T) {
	stream := func(model string) func(uint64) *oplog.Log {
		return func(seed uint64) *oplog.Log {
			return checktest.Stream{Model: model, NoPositions: seed%2 == 1, Seed: seed}.History(2000)
		}
	}
	lock := func(model string, skewed bool) func(uint64) *oplog.Log {
		return func(seed uint64) *oplog.Log {
			return checktest.Lock{Model: model, Skewed: skewed, Seed: seed}.History(2000)
		}
	}
	for name, test := range map[string]struct {
		history func(seed uint64) *oplog.Log
		boast   func(*oplog.Log)
	}{
		"no gaps":          {stream(check.NoGaps), rejectUnknown},
		"skips trimmed":    {stream(check.SkipsTrimmed), func(l *oplog.Log) { l.Model = check.NoGaps }},
		"skips superseded": {stream(check.SkipsSuperseded), func(l *oplog.Log) { l.Model = check.SkipsTrimmed }},
		"leased":           {lock(check.Leased, false), func(l *oplog.Log) { l.TTL += l.TTL / 10 }},
		"revocable":        {lock(check.Revocable, false), func(l *oplog.Log) { l.Model = check.Leased }},
		"skewed":           {lock(check.Leased, true), func(l *oplog.Log) { l.Skews = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			var caught uint64
			for seed := range *simulations {
				l := test.history(seed)
				if c := verdict.Check(t.Context(), l); c.Verdict != check.Valid {
					t.Fatalf("seed %d: %s", seed, verdict.Explain(l, c))
				}
				test.boast(l)
				if verdict.Check(t.Context(), l).Verdict == check.Invalid {
					caught++
				}
			}
			if caught < *simulations*8/10 {
				t.Errorf("only %d of %d false claims were caught", caught, *simulations)
			}

			var file bytes.Buffer
			l := test.history(0)
			oplog.WriteTo(&file, l, nil)
			if read, _, err := oplog.ReadFrom(&file); err != nil || !reflect.DeepEqual(read, l) {
				t.Errorf("the saved history differs: %v", err)
			}
		})
	}
}

func rejectUnknown(l *oplog.Log) {
	for i := range l.Ops {
		if l.Ops[i].Outcome == oplog.Indeterminate {
			l.Ops[i].Outcome = oplog.Failed
		}
	}
}
