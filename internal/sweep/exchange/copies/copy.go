package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/session/protect"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
	"github.com/distkit/dist/internal/sweep/exchange/copies/relay"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/text/secret"
)

// An Open is the function of explore.InProcess.
type Open[C any] = func(ctx context.Context, via func(address string) string) (C, error)

// An instance is one copy, from its opening to its end.
type instance[C any] struct {
	value  C
	relay  *relay.Relay
	ctx    context.Context
	cancel context.CancelCauseFunc

	slot   atomic.Int32 // in its set
	killed atomic.Bool
	calls  sync.WaitGroup // that are using value
}

// Time limits.
const (
	openTimeout  = time.Minute
	closeTimeout = 3 * time.Second
)

var (
	errKilled = errors.New("the copy was killed")
	errClosed = errors.New("the sweep no longer needs the copy")
)

// newInstance returns a copy that has yet to get a relay, and to be opened. The end of ctx is not its end: it is closed in order.
func newInstance[C any](ctx context.Context, slot int) *instance[C] {
	c := new(instance[C])
	c.slot.Store(int32(slot))
	c.ctx, c.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	return c
}

// open calls the test's function. fail gets the errors of via, which may also be called later.
func (c *instance[C]) open(ctx context.Context, open Open[C], proxy address.Proxy, fail func(error)) error {
	via := func(target string) string {
		secret.Learn("=" + target)
		redirected, err := address.Redirect(target, proxy)
		if err != nil && c.ctx.Err() == nil {
			fail(fmt.Errorf("via: %w", err))
		}
		if err != nil {
			return "(no address)" // the real one would lead past the proxy, and an empty one to a default server
		}
		return redirected
	}
	const name = "the function given to InProcess"
	var value C
	var err error
	timeout := time.NewTimer(openTimeout)
	defer timeout.Stop()
	select {
	case abnormal := <-protect.Go(name, func() { value, err = open(c.ctx, via) }):
		if c.value = value; err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
		return cmp.Or(abnormal, err)
	case <-timeout.C:
		return fmt.Errorf("%s has not returned within %v: start long-running work in a goroutine", name, openTimeout)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// call runs f with the copy, and ends one of its calls. If the copy is killed meanwhile, f's context ends, and what f has achieved
// is never reported.
func (c *instance[C]) call(ctx context.Context, f func(context.Context, C) error) error {
	defer c.calls.Done()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.ctx, func() { cancel(context.Cause(c.ctx)) })()
	err := f(ctx, c.value)
	if c.killed.Load() {
		return errKilled
	}
	return err
}

// kill cuts the connections before it ends the context, so that the copy cannot tidy up on its servers.
func (c *instance[C]) kill() {
	c.killed.Store(true)
	c.relay.Cut()
	c.close(errKilled)
}

// close ends the copy's context, and calls its Close. It gives up on a call or a Close that takes too long.
func (c *instance[C]) close(cause error) {
	c.cancel(cause)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.calls.Wait() // few clients may be closed while they are in use
		<-protect.Go("Close", func() { closeValue(c.value) })
	}()
	sleep.UntilClosed(context.Background(), ended, closeTimeout)
}

// closeValue ignores errors, since the connections may have been cut.
func closeValue(value any) {
	switch v := value.(type) {
	case interface{ Close() error }:
		v.Close()
	case interface{ Close() }:
		v.Close()
	case interface{ Close(context.Context) error }:
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		v.Close(ctx)
	}
}
