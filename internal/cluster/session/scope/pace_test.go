package scope

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pace
		// answers runs a client that gets an answer in a millisecond, for a second.
		answers := func(what string, writer bool, least, most int) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			n := 0
			for p.Wait(ctx, writer); ctx.Err() == nil; p.Wait(ctx, writer) {
				time.Sleep(time.Millisecond)
				p.Answered(writer)
				n++
			}
			if n < least || n > most {
				t.Errorf("%s: %d answers, want %d to %d", what, n, least, most)
			}
		}
		answers("no limit", true, 999, 1001)
		unlimit := p.Limit()
		answers("a full bucket", true, 40, 46)
		answers("an empty bucket", true, 30, 36)
		p.Refill()
		answers("refilled", false, 40, 46)

		end := p.Hurry()
		answers("a reader in a hurry", false, 30, 36)
		answers("a writer in a hurry", true, 999, 1001)
		resume := p.Halt()
		answers("halted", true, 0, 0)
		time.AfterFunc(900*time.Millisecond, resume)
		answers("resumed", true, 99, 101)
		end()
		time.AfterFunc(500*time.Millisecond, unlimit)
		answers("the limit ends", false, 500, 530)
	})
}

func TestThinPaceChargesForErrors(t *testing.T) {
	for interval, want := range map[time.Duration]int{0: 1000, 100 * time.Millisecond: 12} {
		synctest.Test(t, func(t *testing.T) {
			var p Pace
			p.Thin(interval)
			defer p.Limit()()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second-time.Microsecond)
			defer cancel()
			n := 0
			for p.Wait(ctx, true); ctx.Err() == nil; p.Wait(ctx, true) {
				time.Sleep(time.Millisecond)
				p.Failed()
				n++
			}
			if n != want {
				t.Errorf("with an interval of %v: %d errors in a second, want %d", interval, n, want)
			}
		})
	}
}
