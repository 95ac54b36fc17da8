package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/stack"
)

// The optional methods of adapters, besides io.Closer.
type (
	swapper interface {
		CompareAndSwap(ctx context.Context, key, old, new string) (swapped bool, err error)
	}
	receiver interface {
		Receive(ctx context.Context) (message string, ack func(context.Context) error, err error)
	}
	replica interface {
		State(ctx context.Context) (applied uint64, hash string, err error)
	}
)

// checkMethods returns an error if an adapter has an optional method that would silently not be used.
func checkMethods(adapter any, workload string) error {
	v := reflect.ValueOf(adapter)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return errors.New("the dial function returned neither a client nor an error")
	}
	optional := []reflect.Type{reflect.TypeFor[io.Closer](), reflect.TypeFor[replica]()}
	switch workload {
	case "register":
		optional = append(optional, reflect.TypeFor[swapper]())
	case "queue":
		optional = append(optional, reflect.TypeFor[receiver]())
	}
	t := v.Type()
	for _, want := range optional {
		if t.Implements(want) {
			continue
		}
		m := want.Method(0)
		if have := v.MethodByName(m.Name); have.IsValid() {
			remedy := "declare it so on the adapter, rename it, or keep the type that has it in a named field instead of embedding it"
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

// errAbandoned is the error of a call that has not returned in time.
var errAbandoned = errors.New("no response, and the adapter ignores its context's deadline")

// A callKind says what the test's code is asked to do: a bit for each oplog.Func, or one of these.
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

// panicked returns the error of a panic that is being recovered. If such calls have worked before, the
// adapter has probably met a wrong answer, which a search has to keep. Otherwise the test is mistaken.
func (w *Workload) panicked(k callKind, v any) error {
	what := "the adapter panicked in " + panicSite()
	worked := "such calls had worked before"
	if k == comparing && len(w.faults.Spans()) > 0 {
		worked = "it is first called after the faults"
	} else if k == closing || callKind(w.worked.Load())&k != k {
		return fmt.Errorf("%s: %v\n%s", what, v, debug.Stack())
	}
	err := fmt.Errorf("%s: %v\n%s, so the system may have given a wrong answer\n%s", what, v, worked, debug.Stack())
	f := finding.Finding{Kind: finding.Assertion, Identity: finding.Crash("the adapter panicked", fmt.Sprintf("%v\n%s", v, debug.Stack()))}
	f.Released = what
	return f.Mark(err)
}

// panicSite returns the function and the line that have raised the panic that is being recovered.
func panicSite() string {
	pcs := make([]uintptr, 32)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(0, pcs)])
	for raised := false; ; {
		f, more := frames.Next()
		raised = raised || f.Function == "runtime.gopanic"
		if !more || raised && !strings.HasPrefix(f.Function, "runtime.") && !strings.HasPrefix(f.Function, "internal/") {
			return fmt.Sprintf("%s (%s:%d)", stack.ShortName(f.Function), path.Base(f.File), f.Line)
		}
	}
}

// guard calls the test's code on a goroutine of its own, and waits for it until giveUp ends. Then it
// returns errAbandoned, and late is called if f ever returns. A panic breaks the workload.
func guard[T any](w *Workload, k callKind, ctx, giveUp context.Context, f func(context.Context) (T, error), late func(T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	results, abandoned := make(chan result), make(chan struct{})
	w.callers.Go(func() {
		r, returned := result{err: errors.New("the adapter has not returned")}, false
		defer func() {
			if v := recover(); v != nil {
				w.fail(w.panicked(k, v))
			} else if !returned {
				w.fail(errors.New("the adapter exited its goroutine, as t.Fatal does: return an error instead"))
			} else if r.err == nil {
				w.worked.Or(uint32(k))
			}
			select {
			case results <- r:
			case <-abandoned:
				late(r.value, r.err)
			}
		}()
		r.value, r.err = f(w.callers.Mark(ctx))
		returned = true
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

// invoke calls a method of a client's adapter with a deadline. An adapter that does not return is
// taken from the client, and closed when it does.
func invoke[T any](ctx context.Context, c *client, k callKind, timeout time.Duration, f func(ctx context.Context, adapter any) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return call(ctx, c, k, timeout, f)
}

// call is invoke for a context that has the deadline already.
func call[T any](ctx context.Context, c *client, k callKind, timeout time.Duration, f func(ctx context.Context, adapter any) (T, error)) (T, error) {
	w, adapter := c.w, c.adapter
	giveUp, cancel := context.WithTimeout(context.Background(), timeout+min(timeout, maxGrace))
	defer cancel()
	v, err := guard(w, k, ctx, giveUp, func(ctx context.Context) (T, error) { return f(ctx, adapter) }, func(T, error) { w.close(adapter) })
	if err == errAbandoned {
		c.adapter = nil
	}
	return v, err
}

// dialTimeouts is how many timeouts of an operation a dial may take.
const dialTimeouts = 10

// connect gives a client an adapter, unless it has one.
func (c *client) connect(ctx context.Context) error {
	if c.adapter != nil {
		return nil
	}
	if !c.node.Running() {
		return errors.New("the node is down")
	}
	w := c.w
	ctx, cancel := context.WithTimeout(ctx, dialTimeouts*w.timeout)
	defer cancel()
	began := time.Now()
	adapter, err := guard(w, dialing, ctx, ctx, func(context.Context) (any, error) { return w.dial(c.node) }, func(adapter any, err error) {
		if err == nil {
			w.close(adapter)
		}
	})
	switch {
	case err == errAbandoned:
		return fmt.Errorf("dial: no response for %v", time.Since(began).Round(time.Millisecond))
	case err != nil:
		return fmt.Errorf("dial: %w", err)
	}
	c.adapter = adapter
	return nil
}

func (c *client) disconnect() {
	c.w.close(c.adapter)
	c.adapter = nil
}

// close closes an adapter if it can be. Errors are to be expected of a broken connection.
func (w *Workload) close(adapter any) {
	if closer, ok := adapter.(io.Closer); ok {
		ctx, cancel := context.WithTimeout(context.Background(), w.timeout)
		defer cancel()
		guard(w, closing, ctx, ctx, func(context.Context) (any, error) { return nil, closer.Close() }, func(any, error) {})
	}
}
