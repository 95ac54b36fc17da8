package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	netsockets "github.com/distkit/dist/internal/sys/sockets"
)

// A service is a function passed to dist.Serve. It is to the node what main is to a program, so its failure makes the process
// exit, and the supervisor judges that exit like any other.
type service struct {
	function  *functions.Function
	argument  string
	goroutine string
	failed    atomic.Bool
	returned  chan struct{}
	err       error // once it has returned

	afterNotify bool // it is the first service, and the process had a signal handler before it began
}

// serve starts a function, unless it has been started.
func (l *Lease) serve(f *functions.Function, argument []byte) error {
	l.serving.Lock()
	defer l.serving.Unlock()
	if i := slices.IndexFunc(l.services, func(o *service) bool { return o.function == f }); i >= 0 && f.Name != nodeproto.FunctionEmbed {
		if !f.SameArgument([]byte(l.services[i].argument), argument) {
			remedy := "to change that, stop the node, call Serve, and restart it"
			if l.id.Shared {
				remedy = "pass the same one in all tests that share the cluster, or remove shared from this one"
			}
			return Misuse("the node already serves it with another argument: " + remedy)
		}
		return nil
	}
	s := &service{function: f, argument: string(argument), returned: make(chan struct{})}
	s.afterNotify = len(l.services) == 0 && l.embedding == nil && isNotified()
	id := make(chan string)
	go func() {
		id <- stack.ID()
		l.run(s, argument)
	}()
	s.goroutine = <-id
	l.services = append(l.services, s)
	return nil
}

// run calls the function of a service.
func (l *Lease) run(s *service, argument []byte) {
	defer close(s.returned)
	call := func() {
		_, s.err = s.function.Run(&callContext{Context: serviceContext{l.ctx, l}, l: l}, argument)
	}
	catch.Call(call, func(o catch.Outcome) {
		err := s.err
		if m := recoveredMisuse(o.Panic); m != nil {
			o.Panic, err = nil, m
		} else if o.Goexit {
			err = errors.New("it has exited its goroutine, as FailNow does")
		}
		s.failed.Store(o.Panic != nil || err != nil && !l.retired.Load())
		if o.Panic != nil {
			fmt.Fprintf(l.embedding.stderr(), "panic: %v\n\n%s", o.Panic, stack.Trim(string(o.Stack)))
			l.embedding.exit(2)
		}
		if s.failed.Load() {
			fmt.Fprintf(l.embedding.stderr(), "%s%s: %v\n", crashlog.ServeFailed, stack.ShortName(s.function.Name), l.explainBind(err))
			l.embedding.exit(1)
		}
	})
}

// maxBusy is how long the node waits for goroutines to finish what they are computing.
const maxBusy = 250 * time.Millisecond

// awaitReady returns when all ports are bound, and the services have returned or wait for something. A
// server usually has a few more lines to run after it listens, and may fail in them.
func (l *Lease) awaitReady(ctx context.Context) error {
	if err := l.awaitStart(ctx); err != nil {
		return err
	}
	var busy time.Duration
	for pause := firstPause; ; pause = nextPause(pause) {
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

func (s *service) hasReturned() bool {
	select {
	case <-s.returned:
		return true
	default:
		return false
	}
}

// state returns the goroutine of the function, and reports false if the function has returned.
func (s *service) state() (stack.Goroutine, bool) {
	if s.hasReturned() {
		return stack.Goroutine{}, false
	}
	return findGoroutine(s.goroutine)
}

// trace returns the stack of the function without dist's frames; "" if it has returned.
func (s *service) trace() string {
	g, _ := s.state()
	return stack.Trim(g.String())
}

func (s *service) isBusy() bool {
	g, _ := s.state()
	return isBusy(g)
}

func isBusy(g stack.Goroutine) bool {
	// Notify waits for a thread of the runtime.
	return g.HasState("running", "runnable", "syscall", "preempted", "GC assist") || g.Calls("os/signal.Notify")
}

// status answers MethodStatus.
func (l *Lease) status() ([]byte, error) {
	status := nodeproto.Status{Restarted: l.id.Incarnation > 0, Unbound: l.unbound(), Listen: l.id.Listen}
	for _, addr := range netsockets.Bound() {
		status.Bound = append(status.Bound, addr.String())
	}
	if s := l.start(); s != nil {
		status.Starting = !s.hasReturned()
	}
	for _, s := range l.started() {
		if status.Serves = true; status.Unbound != nil || status.Starting {
			status.Stacks += s.trace()
		}
	}
	return wire.Marshal(status)
}
