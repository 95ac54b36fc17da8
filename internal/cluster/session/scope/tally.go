package scope

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
)

// A Tally counts what a scope has covered. The zero Tally is ready for use, and safe for concurrent use.
type Tally struct {
	mu     sync.Mutex
	counts Counts
	gates  []Gate        // see Expect
	served time.Time     // when the first answer came
	more   chan struct{} // closed at the next answer; nil if no goroutine is waiting
}

// Counts say what a scope has covered.
type Counts struct {
	Operations    int              // of clients, whatever their outcome
	Answers       int              // operations that succeeded
	Hits          map[string]int64 // by kind of fault that was injected; negative if they cannot be counted
	Excuses       []excuse.Use     // in order
	Sometimes     Flags            // whether each such assertion of the programs has held
	Reached       Flags            // whether each node of a workload has answered a client
	EvidenceItems evidence.List    // what a trial had to exercise
	Limits        []string         // how its faults differ from real ones
}

// Counts returns the counts so far. Hits and Sometimes are known once the cluster has been released.
func (t *Tally) Counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.counts
	c.Hits, c.Excuses, c.Sometimes, c.Reached = maps.Clone(c.Hits), slices.Clip(c.Excuses), maps.Clone(c.Sometimes), maps.Clone(c.Reached)
	return c
}

// Progress returns Operations and Answers of the Counts, without the cost of copying the rest.
func (t *Tally) Progress() (operations, answers int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts.Operations, t.counts.Answers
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

// A Gate lets the faults of a trial wait for a set of clients. Each function returns an error if its wait fails.
type Gate struct {
	// Served waits for the first acknowledged write.
	Served func() error
	// Recovered waits until the clients are served again after healing. damaged says whether some node's files are damaged.
	// Recovered is nil if the clients have their own check for recovery.
	Recovered func(damaged bool) error
	// Lease is the length of the leases that the clients hold, which some faults should outlast; 0: none.
	Lease time.Duration
}

// Expect registers the gate of a set of clients that has started.
func (t *Tally) Expect(g Gate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gates = append(t.gates, g)
}

// Gates returns the gates of the clients that have started.
func (t *Tally) Gates() []Gate {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clip(t.gates)
}

// TooEarly reports whether there is a workload, and a fault that ended at the time over came before the workload's first answer,
// so that there was no data to lose.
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

// Hit counts the hits of one fault. hits is negative if they cannot be counted.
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

// AddEvidence adds items that the scope had to exercise, met or not.
func (t *Tally) AddEvidence(items ...evidence.Item) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.EvidenceItems = t.counts.EvidenceItems.With(items...)
}

// Excuse records the use of an excuse.
func (t *Tally) Excuse(u excuse.Use) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Excuses = append(t.counts.Excuses, u)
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
