package unattended

import (
	"context"
	"sync"
)

// A Pool has goroutines whose calls are unattended, as in [Do]. It reuses them: a new goroutine costs a stack trace and the
// growth of its stack.
type Pool struct {
	// Close ends each goroutine as soon as it is idle. The Pool still works afterwards, without reuse.
	Close func()

	report Reporter
	work   chan func()
	closed chan struct{}
}

// NewPool returns an empty Pool.
func NewPool(r Reporter) *Pool {
	p := &Pool{report: r, work: make(chan func()), closed: make(chan struct{})}
	p.Close = sync.OnceFunc(func() { close(p.closed) })
	return p
}

// Go runs f on an idle goroutine, or else on a new one.
func (p *Pool) Go(f func()) {
	select {
	case p.work <- f:
		return
	default:
	}
	go Do(context.Background(), p.report, func(context.Context) {
		for {
			f()
			select {
			case f = <-p.work:
			case <-p.closed:
				return
			}
		}
	})
}

// Mark is like [With], with the Pool's Reporter.
func (p *Pool) Mark(ctx context.Context) context.Context { return With(ctx, p.report) }
