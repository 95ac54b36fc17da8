package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/protect"
	"github.com/distkit/dist/internal/failure/catch"
)

// This file calls the test's code.

// A replica is an adapter with the optional method State.
type replica interface {
	State(ctx context.Context) (applied uint64, hash string, err error)
}

// dial returns a new adapter for a node.
func (d *Driver) dial(n *dist.Node) (any, error) {
	adapter, err := d.targets[n].watch(func() (any, error) { return d.Dial(n) })
	if err != nil {
		return nil, err
	}
	if err := checkMethods(adapter, d.Optional); err != nil {
		d.rec.Break(err)
		return nil, err
	}
	d.adapterType.Store(typeName(adapter))
	if _, ok := adapter.(replica); ok {
		d.replicas.Store(true)
	}
	return adapter, nil
}

// typeName returns the name of an adapter's type, without its package and type arguments.
func typeName(adapter any) string {
	name, _, _ := strings.Cut(reflect.Indirect(reflect.ValueOf(adapter)).Type().Name(), "[")
	return cmp.Or(name, "adapter")
}

// checkMethods returns an error if an adapter has an optional method that would silently not be used.
func checkMethods(adapter any, own []reflect.Type) error {
	v := reflect.ValueOf(adapter)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return errors.New("the dial function returned neither a client nor an error")
	}
	optional := append([]reflect.Type{reflect.TypeFor[io.Closer](), reflect.TypeFor[replica]()}, own...)
	t := v.Type()
	for _, want := range optional {
		if t.Implements(want) {
			continue
		}
		m := want.Method(0)
		if have := v.MethodByName(m.Name); have.IsValid() {
			remedy := "give the adapter's method that signature, rename it, or, if it comes from an embedded type, make that type a named field"
			if m.Name == "Close" {
				remedy = "give the adapter a method `Close() error` that calls the client's Close and returns nil"
			}
			return fmt.Errorf("method %s of %v is a %v, and must be a %v: %s", m.Name, t, have.Type(), m.Type, remedy)
		}
		if _, ok := reflect.PointerTo(t).MethodByName(m.Name); ok {
			return fmt.Errorf("method %s of %v has a pointer receiver, so it would never be called: return a *%[2]v from the dial function", m.Name, t)
		}
	}
	return nil
}

// noResponse is a part of the error of each call that the Driver has given up on.
const noResponse = "no response"

var errDown = errors.New("the node is down")

// errAbandoned is the error of a call that has not returned in time.
var errAbandoned = errors.New(noResponse + ", and the adapter ignores its context's deadline")

// A callKind identifies a kind of adapter call: one bit for each oplog.Func, or one of the constants below.
type callKind uint32

const (
	dialing callKind = 1 << (31 - iota)
	comparing
	closing
)

func kindOf(steps []oplog.Step) (k callKind) {
	for _, s := range steps {
		k |= 1 << s.Func
	}
	return k
}

// evidence returns the reason to blame the system for a panic in a call of kind k, or "" if there is no reason.
func (d *Driver) evidence(k callKind) string {
	switch {
	case k == comparing && len(d.faults.Spans()) > 0:
		return "it is first called after the faults"
	case k != closing && callKind(d.worked.Load())&k == k:
		return "such calls had worked before"
	}
	return ""
}

// A cutShort is the panic of an adapter that has used the result of a call which a dead embedded node could not finish.
type cutShort interface {
	error
	NodeIsDown()
}

// guard calls the test's code on a new goroutine, and waits for it until giveUp is done. In that case it returns errAbandoned,
// and late is called if f ever returns. A panic breaks the workload.
func guard[T any](d *Driver, k callKind, ctx, giveUp context.Context, f func(context.Context) (T, error), late func(T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	results, abandoned := make(chan result), make(chan struct{})
	d.callers.Go(func() {
		r := result{err: errors.New("the adapter has not returned")}
		catch.Call(func() { r.value, r.err = f(d.callers.Mark(ctx)) }, func(o catch.Outcome) {
			if err, ok := o.Panic.(cutShort); ok {
				r.err = err
			} else if o.Panic != nil {
				d.rec.Break(protect.Panicked("the adapter", o.Panic, d.evidence(k)))
			} else if o.Goexit {
				d.rec.Break(errors.New("the adapter exited its goroutine, as t.Fatal does: return an error instead"))
			} else if r.err == nil {
				d.worked.Or(uint32(k))
			}
			select {
			case results <- r:
			case <-abandoned:
				late(r.value, r.err)
			}
		})
	})
	select {
	case r := <-results:
		return r.value, r.err
	case <-giveUp.Done():
		close(abandoned)
		var zero T
		return zero, errAbandoned
	}
}

// maxGrace is how long an adapter may take to notice its deadline. dist.Call takes 300 ms.
const maxGrace = 500 * time.Millisecond

// invoke calls a method of a client's adapter with a deadline. If the method does not return in time, the adapter is removed
// from the client, and is closed once the method returns.
func invoke[T any](ctx context.Context, c *client, k callKind, timeout time.Duration, f func(ctx context.Context, adapter any) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return call(ctx, c, k, timeout, f)
}

// call is invoke for a context that has the deadline already.
func call[T any](ctx context.Context, c *client, k callKind, timeout time.Duration, f func(ctx context.Context, adapter any) (T, error)) (T, error) {
	d, adapter := c.d, c.adapter
	giveUp, cancel := context.WithTimeout(context.Background(), timeout+min(timeout, maxGrace))
	defer cancel()
	v, err := guard(d, k, ctx, giveUp, func(ctx context.Context) (T, error) { return f(ctx, adapter) }, func(T, error) { d.close(adapter) })
	if err == errAbandoned {
		c.adapter = nil
	}
	return v, err
}

// dialTimeouts is the timeout of a dial, as a multiple of the timeout of an operation.
const dialTimeouts = 10

// connect gives a client an adapter, unless it has one.
func (c *client) connect(ctx context.Context) error {
	if c.adapter != nil {
		return nil
	}
	if !c.node.Running() {
		return errDown
	}
	d := c.d
	ctx, cancel := context.WithTimeout(ctx, dialTimeouts*d.Timeout)
	defer cancel()
	began := time.Now()
	adapter, err := guard(d, dialing, ctx, ctx, func(context.Context) (any, error) { return d.dial(c.node) }, func(adapter any, err error) {
		if err == nil {
			d.close(adapter)
		}
	})
	switch {
	case err == errAbandoned:
		return fmt.Errorf("dial: %s for %v", noResponse, time.Since(began).Round(time.Millisecond))
	case err != nil:
		return fmt.Errorf("dial: %w", err)
	}
	c.adapter = adapter
	return nil
}

func (c *client) disconnect() {
	c.d.close(c.adapter)
	c.adapter = nil
}

// close closes an adapter that is an io.Closer. It ignores errors, which are normal for a broken connection.
func (d *Driver) close(adapter any) {
	if closer, ok := adapter.(io.Closer); ok {
		ctx, cancel := context.WithTimeout(context.Background(), d.Timeout)
		defer cancel()
		guard(d, closing, ctx, ctx, func(context.Context) (any, error) { return nil, closer.Close() }, func(any, error) {})
	}
}
