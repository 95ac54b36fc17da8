package poll

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// prompt returns the nodes that have answered a round in time, and how long that has taken.
func prompt(ctx context.Context, p *Poller[int]) (nodes []int, took time.Duration) {
	began := time.Now()
	for _, a := range p.Round(ctx, nil) {
		if a.Err == nil && !a.IsLate {
			nodes = append(nodes, a.Node)
		}
	}
	slices.Sort(nodes)
	return nodes, time.Since(began)
}

func TestSlowNodeIsAwaitedFromItsSecondRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(2, func(_ context.Context, node int) (int, error) {
			time.Sleep(time.Duration(node) * 3 * Grace)
			return node, nil
		})
		defer p.Close()
		if nodes, took := prompt(t.Context(), p); len(nodes) != 1 || took != Grace {
			t.Errorf("the first round has %v after %v, want one node after %v", nodes, took, Grace)
		}
		time.Sleep(time.Second)
		if nodes, _ := prompt(t.Context(), p); len(nodes) != 2 {
			t.Errorf("the second round has %v, want both nodes", nodes)
		}
	})
}

func TestStuckNodeIsAskedOnceInEachIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var questions atomic.Int32
		p := New(2, func(_ context.Context, node int) (int, error) {
			if node == 1 && questions.Add(1) == 1 {
				<-t.Context().Done() // it ignores its own context
			}
			return node, nil
		})
		defer p.Close()
		prompt(t.Context(), p)
		time.Sleep(time.Hour)
		if nodes, took := prompt(t.Context(), p); len(nodes) != 1 || took != 0 || questions.Load() != 1 {
			t.Errorf("a later round has %v after %v, and the stuck node has had %d questions", nodes, took, questions.Load())
		}
		p.Forget(1)
		if nodes, _ := prompt(t.Context(), p); len(nodes) != 2 {
			t.Errorf("after a restart, the round has %v", nodes)
		}
	})
}
