package control

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

// An endpoint is the test's view of the code that runs on one node.
type endpoint struct {
	node     *supervisor.Supervisor
	program  string // "" for the test binary; otherwise the endpoint is unused
	group    string
	index    int                           // in its group
	start    time.Duration                 // how long a service may take to listen
	left     atomic.Bool                   // barriers no longer wait for it
	starting atomic.Pointer[chan struct{}] // closed when a restart has finished; nil if there is no restart in progress, or no service

	mu       sync.Mutex
	pending  map[*call]struct{}
	failure  failure                // of its last function, until another one is called
	values   map[string]chan []byte // emitted and not read yet, by type
	services []*service
}

// A call is a request that the test waits for.
type call struct {
	dump.Pending
	function string // the name of the user's function; "" for dist's own requests
	argument []byte
	step     *step  // nil if the call is not part of a CallAll
	eventID  uint64 // 0 until its beginning is recorded; guarded by the endpoint
	overdue  bool   // it has lasted for stuckCall; guarded by the endpoint
}

// A failure is the error of a function. The zero value means no failure.
type failure struct {
	text string
	at   time.Time
}

func (e *endpoint) begin(c *call) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pending == nil {
		e.pending = make(map[*call]struct{})
	}
	e.pending[c], e.failure = struct{}{}, failure{}
}

func (e *endpoint) finish(c *call) (eventID uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.pending, c)
	return c.eventID
}

// eachCall calls f for each pending call, with the endpoint locked.
func (e *endpoint) eachCall(f func(*call)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for c := range e.pending {
		f(c)
	}
}

func (e *endpoint) pendingCalls() (all []dump.Pending) {
	e.eachCall(func(c *call) { all = append(all, c.Pending) })
	slices.SortFunc(all, func(a, b dump.Pending) int { return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.Op, b.Op)) })
	return all
}

// pendingStep returns the step of a pending call by its ID; nil if there is none.
func (e *endpoint) pendingStep(id uint64) (found *step) {
	e.eachCall(func(c *call) {
		if c.step != nil && c.step.id == id {
			found = c.step
		}
	})
	return found
}

// setFailure notes that a function has failed, unless another one is running.
func (e *endpoint) setFailure(text string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.pending) == 0 {
		e.failure = failure{text, time.Now()}
	}
}

func (e *endpoint) lastFailure() failure {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.failure
}

// MaxEmitted is how many values of one type a node can emit before the test has to read one.
const MaxEmitted = 1024

func (e *endpoint) emitted(kind string) chan []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.values == nil {
		e.values = make(map[string]chan []byte)
	}
	if e.values[kind] == nil {
		e.values[kind] = make(chan []byte, MaxEmitted)
	}
	return e.values[kind]
}
