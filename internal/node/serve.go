package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/clock/realtime"
	"github.com/distkit/dist/internal/crashlog"
	"github.com/distkit/dist/internal/node/functions"
	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/runtime/wire"
)

// A service is a function of dist.Serve. It is to the node what main is to a program, so its failure
// ends the process, and the supervisor judges that like any exit.
type service struct {
	function  *functions.Function
	argument  string
	goroutine string
	failed    atomic.Bool
	returned  chan struct{}
}

// serve starts a function, unless it has been started with the same argument.
func (l *Lease) serve(f *functions.Function, argument []byte) {
	s := &service{function: f, argument: string(argument), returned: make(chan struct{})}
	l.serving.Lock()
	defer l.serving.Unlock()
	if slices.ContainsFunc(l.services, func(o *service) bool { return o.function == f && o.argument == s.argument }) {
		return
	}
	l.addCleanup(func() { l.awaitReturn(s) }) // first, so that the function's own cleanups can end it
	id := make(chan string)
	go func() {
		id <- stack.ID()
		l.run(s, argument)
	}()
	s.goroutine = <-id
	l.services = append(l.services, s)
}

// run calls the function of a service.
func (l *Lease) run(s *service, argument []byte) {
	defer close(s.returned)
	err := errors.New("it has exited its goroutine, as FailNow does")
	defer func() {
		v := recover()
		if m, ok := v.(Misuse); ok {
			v, err = nil, m.at(debug.Stack())
		}
		if s.failed.Store(v != nil || err != nil); v != nil {
			fmt.Fprintf(os.Stderr, "panic: %v\n\n%s", v, stack.Trim(string(debug.Stack())))
			os.Exit(2)
		}
		if err != nil && l.ctx.Err() == nil && !l.testIsOver() {
			fmt.Fprintf(os.Stderr, "%s%s: %v\n", crashlog.ServeFailed, stack.ShortName(s.function.Name), l.explainBind(err))
			os.Exit(1)
		}
	}()
	_, err = functions.Run(&callContext{Context: serviceContext{l.ctx, l}, l: l}, s.function, argument)
}

// testIsOver asks whether the lease has begun to end. Other nodes may have been told first, and a
// function may fail because they are gone.
func (l *Lease) testIsOver() bool {
	_, err := l.conn.Call(l.ctx, nodeproto.MethodOngoing, nil)
	return err != nil
}

// A serviceContext notes whether a function looks out for its end.
type serviceContext struct {
	context.Context
	l *Lease
}

func (c serviceContext) Done() <-chan struct{} { return c.l.Context().Done() }
func (c serviceContext) Err() error            { return c.l.Context().Err() }

// awaitReturn lets a service shut down. One that cannot know of its end, such as http.ListenAndServe, is
// like a program without a signal handler, and is not waited for.
func (l *Lease) awaitReturn(s *service) {
	if !l.watched.Load() {
		return
	}
	grace := time.Duration(l.grace.Load())
	timer := time.NewTimer(realtime.Local(grace))
	defer timer.Stop()
	select {
	case <-s.returned:
	case <-timer.C:
		fmt.Fprintf(os.Stderr, "dist: %s has not returned within %v after its context ended\n", stack.ShortName(s.function.Name), grace)
	}
}

// maxBusy is how long a function may go on computing once it has bound its ports, before it counts as ready.
const maxBusy = 250 * time.Millisecond

// awaitReady returns when all ports are bound, and the services have returned or wait for something. A
// server usually has a few more lines to run after it listens, and may fail in them.
func (l *Lease) awaitReady(ctx context.Context) error {
	var busy time.Duration
	for pause := 50 * time.Microsecond; ; pause = min(pause*3/2, 20*time.Millisecond) {
		if l.unbound() == nil {
			all := l.started()
			settled := busy > maxBusy || !slices.ContainsFunc(all, (*service).isBusy)
			if busy += pause; settled && !slices.ContainsFunc(all, func(s *service) bool { return s.failed.Load() }) {
				return nil
			}
		}
		select {
		case <-time.After(realtime.Local(pause)):
		case <-ctx.Done():
			return ctx.Err()
		case <-l.ctx.Done():
			return errEnded
		}
	}
}

func (l *Lease) started() []*service {
	l.serving.Lock()
	defer l.serving.Unlock()
	return l.services
}

// trace returns the stack of the function; "" if it has returned.
func (s *service) trace() string {
	select {
	case <-s.returned:
		return ""
	default:
		return stack.Of(s.goroutine)
	}
}

func (s *service) isBusy() bool {
	_, state, _ := strings.Cut(s.trace(), "[")
	return slices.ContainsFunc([]string{"runn", "syscall", "preempted", "GC "}, func(busy string) bool { return strings.HasPrefix(state, busy) })
}

// status answers MethodStatus.
func (l *Lease) status() ([]byte, error) {
	status := nodeproto.Status{Restarted: l.id.Life > 0, Unbound: l.unbound(), Listen: l.id.Listen}
	for _, s := range l.started() {
		if status.Serves = true; status.Unbound != nil {
			status.Stacks += stack.Trim(s.trace())
		}
	}
	return wire.Marshal(status)
}
