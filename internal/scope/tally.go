package scope

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/excuse"
)

// A Tally counts what a scope has covered. The zero Tally is ready, and safe for concurrent use.
type Tally struct {
	mu     sync.Mutex
	counts Counts
	gates  []func() error // see Expect
	served time.Time      // when the first answer came
	more   chan struct{}  // closed at the next answer; nil if nobody waits
}

// Counts say what a scope has covered.
type Counts struct {
	Operations int                    // of clients, whatever their outcome
	Answers    int                    // operations that succeeded
	Hits       map[string]int64       // by kind of fault that was injected; negative if they cannot be counted
	Excuses    map[*excuse.Excuse]int // how often each was used
	Sometimes  Flags                  // whether each such assertion of the programs has held
	Reached    Flags                  // whether each node of a workload has answered a client
	Limits     []string               // how its faults differ from real ones
}

// Counts returns the counts so far. Hits and Sometimes are known once the cluster has been released.
func (t *Tally) Counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.counts
	c.Hits, c.Excuses, c.Sometimes, c.Reached = maps.Clone(c.Hits), maps.Clone(c.Excuses), maps.Clone(c.Sometimes), maps.Clone(c.Reached)
	return c
}

// Operation counts an operation of a client.
func (t *Tally) Operation(answered bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts.Operations++; !answered {
		return
	}
	if t.served.IsZero() {
		t.served = time.Now()
	}
	if t.counts.Answers++; t.more != nil {
		close(t.more)
		t.more = nil
	}
}

// Expect says that a workload has begun. await waits for its first acknowledged write, and returns
// why there is none.
func (t *Tally) Expect(await func() error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gates = append(t.gates, await)
}

// AwaitService returns when each workload has had a write acknowledged, or with the first error.
func (t *Tally) AwaitService() error {
	t.mu.Lock()
	gates := t.gates
	t.mu.Unlock()
	for _, await := range gates {
		if err := await(); err != nil {
			return err
		}
	}
	return nil
}

// TooEarly reports whether there is a workload, and a fault that was over at this time has found none of
// its data to lose.
func (t *Tally) TooEarly(over time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.gates != nil && (t.served.IsZero() || over.Before(t.served))
}

// AwaitAnswers returns nil when clients have had n answers, or else ctx's error.
func (t *Tally) AwaitAnswers(ctx context.Context, n int) error {
	for {
		t.mu.Lock()
		if t.more == nil {
			t.more = make(chan struct{})
		}
		more, done := t.more, t.counts.Answers >= n
		t.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-more:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Hit counts the hits of one fault. They are negative if nobody can count them.
func (t *Tally) Hit(kind string, hits int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts.Hits == nil {
		t.counts.Hits = make(map[string]int64)
	}
	if sum := t.counts.Hits[kind]; sum > 0 || hits > 0 {
		t.counts.Hits[kind] = max(sum, 0) + max(hits, 0)
	} else {
		t.counts.Hits[kind] = min(sum, hits)
	}
}

// Limit notes how a fault differs from a real one.
func (t *Tally) Limit(limits ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Limits = slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.counts.Limits, limits))))
}

// Excuse counts n things that have been forgiven.
func (t *Tally) Excuse(e *excuse.Excuse, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts.Excuses == nil {
		t.counts.Excuses = make(map[*excuse.Excuse]int)
	}
	t.counts.Excuses[e] += n
}

// Sometimes notes an assertion that should hold at least once in a search.
func (t *Tally) Sometimes(assertion string, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Sometimes.Add(assertion, held)
}

// Reach notes whether a node has answered the clients of a workload.
func (t *Tally) Reach(node string, answered bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Reached.Add(node, answered)
}
