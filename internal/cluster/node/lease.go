package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/misuse"
)

// A Lease is a node's state while one test has it. It is safe for concurrent use.
type Lease struct {
	id      nodeproto.Identity
	conn    *wire.Conn // to the test side
	ctx     context.Context
	cancel  context.CancelFunc
	failed  atomic.Bool // by dist.T
	watched atomic.Bool // a function has called Done or Err of the context, or asked for the context
	retired atomic.Bool // the errors of services no longer count

	embedding *Embedding

	serving  sync.Mutex
	services []*service // only appended to

	mu       sync.Mutex
	cleanups []func()
	ended    bool
	calls    int
}

type localKey struct{}

// Self returns the lease of a call. It panics if ctx does not come from a call.
func Self(ctx context.Context) *Lease {
	l, ok := ctx.Value(localKey{}).(*Lease)
	if !ok {
		misuse.Panic("dist.Self: this context does not come from a call on a node: pass on the ctx that the node function receives; in the test itself there is no Self, use the *dist.Cluster")
	}
	return l
}

// discardGrace is how long a service may take to return when the node's data is about to be removed.
const discardGrace = 500 * time.Millisecond

var errEnded = errors.New("the lease of this node has ended")

func newLease(id nodeproto.Identity, c *wire.Conn) *Lease {
	l := &Lease{id: id, conn: c}
	l.ctx, l.cancel = context.WithCancel(context.WithValue(context.Background(), localKey{}, l))
	return l
}

// Identity says which node this is. The caller must not modify it.
func (l *Lease) Identity() *nodeproto.Identity { return &l.id }

// Context is canceled when the lease begins to end.
func (l *Lease) Context() context.Context {
	l.watched.Store(true)
	return l.ctx
}

// Ended reports whether the lease has ended and its cleanups have run.
func (l *Lease) Ended() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// Emit sends an encoded value to the test.
func (l *Lease) Emit(ctx context.Context, e nodeproto.Emission) error {
	body, err := wire.Marshal(e)
	if err == nil {
		_, err = l.conn.Call(ctx, nodeproto.MethodEmit, body)
	}
	return err
}

// Cleanup registers f for the end of the lease, or calls it now if the lease has ended.
func (l *Lease) Cleanup(f func()) {
	l.mu.Lock()
	ended := l.ended
	if !ended {
		l.cleanups = append(l.cleanups, f)
	}
	l.mu.Unlock()
	if ended {
		f() // too late to wait for anything
	}
}

// HasCleanups reports whether the end of the lease is going to run any.
func (l *Lease) HasCleanups() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.cleanups) > 0
}

// begin counts a new call and returns true, unless the lease has ended.
func (l *Lease) begin() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return false
	}
	l.calls++
	return true
}

func (l *Lease) done() {
	l.mu.Lock()
	l.calls--
	l.mu.Unlock()
}

func (l *Lease) running() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.calls
}

// end ends the lease on this node: the context first, then the cleanups. It
// returns what the cleanups panicked with.
func (l *Lease) end(e ending) (errs []string) {
	l.shutDown(e, l.cancel, func() { errs = l.cleanUp() })
	return errs
}

func (l *Lease) cleanUp() (errs []string) {
	for {
		l.mu.Lock()
		n := len(l.cleanups)
		if n == 0 {
			l.ended = true
			l.mu.Unlock()
			return errs
		}
		f := l.cleanups[n-1]
		l.cleanups = l.cleanups[:n-1]
		l.mu.Unlock()
		result := make(chan string)
		go protect(l, f, result) // on its own goroutine, so that a Fatal does not skip the other cleanups
		if err := <-result; err != "" {
			errs = append(errs, err)
		}
	}
}

// protect runs a cleanup and sends its failure, or "". Dumps recognize cleanups by this frame.
func protect(l *Lease, f func(), result chan<- string) {
	catch.Call(f, func(o catch.Outcome) {
		text := ""
		if err := misuse.Recovered(o.Panic); err != nil {
			text = fmt.Sprintf("a cleanup panicked: %v", misuse.WithPlace(err))
		} else if o.Panic != nil {
			text = fmt.Sprintf("a cleanup panicked: %v\n\n%s", o.Panic, o.Stack)
		} else if o.Goexit && !l.failed.Load() {
			text = "a cleanup called runtime.Goexit"
		}
		result <- text
	})
}
