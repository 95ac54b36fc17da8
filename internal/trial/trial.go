package trial

import (
	"context"
	"maps"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/distkit/dist/internal/antithesis"
	"github.com/distkit/dist/runtime/events"
)

// A Trial is one run of the function that explore.Run was given. It is safe for concurrent use.
// A nil Trial stands for an ordinary test, and has the methods Pause and Operation.
type Trial struct {
	Name    string // "TestX/trial-3"; no other running trial has it
	Seed    uint64
	Discard bool            // it keeps no artifacts, even if it fails
	Aborted context.Context // ends when the trial has to stop, cleanups included
	Output  func() []byte   // returns its log so far, as package testing would print it

	Assertions antithesis.Outputs // of its programs

	Pace Pace // of its workloads

	mu        sync.Mutex
	deadline  time.Time
	pauses    int
	paused    time.Time // since when, while pauses > 0
	recording Recording
	counts    Counts
	more      chan struct{} // closed at the next answer; nil if nobody waits
}

// Root returns the directory for the files of trials. The session sets it, before any test, to that of the
// run, which is removed even if the test binary is killed.
var Root = func() (string, error) { return os.TempDir(), nil }

var running sync.Map // of *Trial, by name

// Begin makes the trial known to [Named] until End, and gives it limit to run. If the name is taken, it
// gets a number.
func (t *Trial) Begin(limit time.Duration) {
	t.deadline = time.Now().Add(limit)
	for name, n := t.Name, 2; ; n++ {
		if _, taken := running.LoadOrStore(t.Name, t); !taken {
			return
		}
		t.Name = name + "#" + strconv.Itoa(n)
	}
}

// End frees the trial's name.
func (t *Trial) End() { running.CompareAndDelete(t.Name, t) }

// Named returns the running trial with this name; nil if it is the name of an ordinary test.
// It is for exported functions that are given only a name. Others use testinfo.TrialOf, or their lease.
func Named(name string) *Trial {
	t, _ := running.Load(name)
	found, _ := t.(*Trial)
	return found
}

// Pause stops the trial's clock until resume is called. It is for the runtime's own work, which has
// its own limits: building, waiting for capacity, starting and stopping the cluster.
func (t *Trial) Pause() (resume func()) {
	if t == nil {
		return func() {}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pauses++; t.pauses == 1 {
		t.paused = time.Now()
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.pauses--; t.pauses == 0 {
			t.deadline = t.deadline.Add(time.Since(t.paused))
		}
	}
}

// Deadline returns when the trial's time is over, if it is not paused any more.
func (t *Trial) Deadline() (deadline time.Time, paused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pauses > 0 {
		return t.deadline.Add(time.Since(t.paused)), true
	}
	return t.deadline, false
}

// A Recording holds the events and artifacts of one trial.
type Recording interface {
	// Sinks returns where events and the logs of nodes go.
	Sinks() (*events.Recorder, *events.Logs)
	// End ends it, and returns its directory; "" if that has been removed, or never existed.
	End(keep bool) (dir string)
}

// Record gives the trial its recording.
func (t *Trial) Record(r Recording) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recording = r
}

// Recording returns the trial's recording; nil if it has none.
func (t *Trial) Recording() Recording {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.recording
}

// Counts say what a trial has covered.
type Counts struct {
	Operations int              // of clients, whatever their outcome
	Answers    int              // operations that succeeded
	Hits       map[string]int64 // by kind of fault that was injected; negative if they cannot be counted
	Sometimes  map[string]bool  // whether each such assertion of the programs has held
}

// Counts returns the counts so far. Hits and Sometimes are known once the cluster has been released.
func (t *Trial) Counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.counts
	c.Hits, c.Sometimes = maps.Clone(c.Hits), maps.Clone(c.Sometimes)
	return c
}

// Operation counts an operation of a client.
func (t *Trial) Operation(answered bool) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts.Operations++; !answered {
		return
	}
	if t.counts.Answers++; t.more != nil {
		close(t.more)
		t.more = nil
	}
}

// AwaitAnswers returns nil when clients have had n answers since the trial began, or else ctx's error.
func (t *Trial) AwaitAnswers(ctx context.Context, n int) error {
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
func (t *Trial) Hit(kind string, hits int64) {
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

// Sometimes notes an assertion that should hold at least once in a search.
func (t *Trial) Sometimes(assertion string, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts.Sometimes == nil {
		t.counts.Sometimes = make(map[string]bool)
	}
	t.counts.Sometimes[assertion] = t.counts.Sometimes[assertion] || held
}
