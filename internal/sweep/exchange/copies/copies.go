// Package copies makes values in the test's process the subject of a sweep. Each stands for a node: it has its own connections, which
// a relay carries, and a kill replaces it.
package copies

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/session/protect"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
	"github.com/distkit/dist/internal/sweep/exchange/copies/relay"
	"github.com/distkit/dist/internal/sweep/exchange/sweep"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/secret"
)

// The ends of links: two members, the copy for checks, and then the servers.
const (
	checker     = 2
	firstServer = 3
)

// A Set implements [sweep.Subject], for one sweep.
type Set[C any] struct {
	open  Open[C]
	abort func(error)
	tap   *exchange.Tap
	watch watch

	hasLinks bool // see New

	mu      sync.Mutex
	current [firstServer]*instance[C] // nil if it is not open
	relays  []*relay.Relay            // also those of killed copies
	servers []address.Server
	panics  []error
	id      string // of the run, until its check begins
	meddles bool   // the copy for checks has done some of a request's work
}

// New returns a set that is yet to be attached. abort gets each error that rules out a verdict, and should end the sweep's
// context. hasLinks says that dist passes connections on to nodes, which would look like traffic without via.
func New[C any](open Open[C], abort func(error), hasLinks bool) *Set[C] {
	return &Set[C]{open: open, abort: abort, hasLinks: hasLinks}
}

// Attach implements [sweep.Subject]. It opens the copies in turn, so that each may migrate the database.
func (s *Set[C]) Attach(ctx context.Context, tap *exchange.Tap) (detach func(), err error) {
	s.tap = tap
	if !s.hasLinks {
		s.watch.start()
	}
	for end := range s.current {
		if err := s.Restart(ctx, end); err != nil {
			s.detach()
			return nil, err
		}
	}
	return s.detach, nil
}

func (s *Set[C]) detach() {
	s.watch.stop()
	var closing sync.WaitGroup
	for end := range s.current {
		if c := s.take(end); c != nil {
			closing.Go(func() { c.close(errClosed) })
		}
	}
	closing.Wait()
	s.mu.Lock()
	for _, r := range s.relays {
		closing.Go(r.Close)
	}
	s.mu.Unlock()
	closing.Wait()
}

// take removes a copy from the set; nil if it is not open.
func (s *Set[C]) take(end int) *instance[C] {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.current[end]
	s.current[end] = nil
	return c
}

// use begins a call of a copy; nil if it is not open.
func (s *Set[C]) use(end int) *instance[C] {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.current[end]
	if c != nil {
		c.calls.Add(1)
	}
	return c
}

// Kill implements [sweep.Subject].
func (s *Set[C]) Kill(_ context.Context, member int) error {
	if c := s.take(member); c != nil {
		c.kill()
	}
	return nil
}

// Restart implements [sweep.Subject].
func (s *Set[C]) Restart(ctx context.Context, end int) error {
	c := newInstance[C](ctx, relay.Hooks{
		Open: func(server address.Server, conn fault.Conn) fault.Filter { return s.filter(end, server, conn) },
		Fail: s.abort,
	})
	s.mu.Lock()
	s.relays = append(s.relays, c.relay)
	s.mu.Unlock()
	proxy := func(server address.Server) (string, error) {
		s.endOf(server)
		return c.relay.Proxy(server)
	}
	if err := c.open(ctx, s.open, proxy, s.abort); err != nil || ctx.Err() != nil {
		c.close(errClosed)
		return cmp.Or(context.Cause(ctx), err) // a server that cannot be reached explains the function's error
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current[end] = c
	return nil
}

// filter implements the Open function of relay.Hooks.
func (s *Set[C]) filter(from int, server address.Server, conn fault.Conn) fault.Filter {
	if from == checker {
		return s.noteMeddling
	}
	link := fault.Target{From: from, To: s.endOf(server)}
	if s.tap.Refuses(link) { // it is too late to refuse, but a reset comes closest
		return nil
	}
	return s.tap.Open(link, conn, nil)
}

// noteMeddling is the filter of the copy for checks. If that has a worker, it may take the job of a request, which the sweep then
// could not break. Such a copy is open only during checks from then on.
func (s *Set[C]) noteMeddling(_ fault.Direction, b []byte) (pass bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.meddles = s.meddles || s.id != "" && bytes.Contains(b, []byte(s.id))
	return true
}

// Bind returns the request that calls f with a member's copy, or nil if f is nil. A panic of f counts as one of the service.
func (s *Set[C]) Bind(f func(ctx context.Context, c C, id string) error) sweep.Request {
	request := s.BindBefore(f)
	if request == nil {
		return nil
	}
	return func(ctx context.Context, member int, id string) error {
		s.setID(id)
		defer s.watch.request()()
		return request(ctx, member, id)
	}
}

// BindBefore is like Bind, for the function that precedes a run.
func (s *Set[C]) BindBefore(f func(ctx context.Context, c C, id string) error) sweep.Request {
	if f == nil {
		return nil
	}
	return func(ctx context.Context, member int, id string) error {
		s.watch.endIdle()
		c := s.use(member)
		if c == nil {
			return errKilled
		}
		return c.call(ctx, func(ctx context.Context, value C) (err error) {
			catch.Call(func() { err = f(ctx, value, id) }, func(o catch.Outcome) {
				if o.Panic != nil && !c.killed.Load() {
					err = errors.New(excerpt.FirstLine(protect.Panicked(s.Node(member).Name, o.Panic, "").Error()))
					s.mu.Lock()
					defer s.mu.Unlock()
					s.panics = append(s.panics, err)
				}
			})
			return err
		})
	}
}

// BindCheck returns the check that calls f with a copy of its own, or nil if f is nil.
func (s *Set[C]) BindCheck(f func(ctx context.Context, c C, id string, calls []error) error) sweep.Check {
	if f == nil {
		return nil
	}
	return func(ctx context.Context, id string, calls []error) error {
		s.watch.endIdle()
		if meddles := s.setID(""); meddles {
			defer s.closeChecker()
		}
		c := s.use(checker)
		for ; c == nil; c = s.use(checker) {
			if err := s.Restart(ctx, checker); err != nil {
				return err
			}
		}
		return c.call(ctx, func(ctx context.Context, value C) error { return f(ctx, value, id, calls) })
	}
}

func (s *Set[C]) setID(id string) (meddles bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id = id
	return s.meddles
}

func (s *Set[C]) closeChecker() {
	if c := s.take(checker); c != nil {
		c.close(errClosed)
		c.relay.Close()
	}
}

// Members implements [sweep.Subject].
func (s *Set[C]) Members() []int { return []int{0, 1} }

// endOf returns the number of a server, and gives a new one the next.
func (s *Set[C]) endOf(server address.Server) int {
	server.NeedsName = false // two addresses of one server may differ in that
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.servers, server) {
		s.servers = append(s.servers, server)
	}
	return firstServer + slices.Index(s.servers, server)
}

// Node implements [sweep.Subject]. Servers are named by their kind and by the order in which via got them, since replay commands
// depend on the names, and ports may change.
func (s *Set[C]) Node(end int) fault.Node {
	if end < firstServer {
		return fault.Node{Name: fmt.Sprint("copy-", end+1), Group: "copy"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	kind, number := s.servers[end-firstServer].Kind, 1
	for _, earlier := range s.servers[:end-firstServer] {
		if earlier.Kind == kind {
			number++
		}
	}
	name := fmt.Sprint(kind, "-", number)
	return fault.Node{Name: name, Group: name}
}

// Unseen implements [sweep.Subject].
func (s *Set[C]) Unseen() (sweep.Unseen, error) {
	unseen := sweep.Unseen{Advice: "have the function given to InProcess return a new client on each call, which dials only what via returns, and use that client in the request"}
	for _, addr := range s.watch.bypassed() {
		unseen.Others = append(unseen.Others, fmt.Sprintf("during each request, the test's process also talks to %v without via", addr))
	}
	return unseen, nil
}

// Conceal implements [sweep.Subject].
func (s *Set[C]) Conceal(text string) string { return secret.Mask(text) }

// Serves implements [sweep.Subject].
func (s *Set[C]) Serves() bool { return true }

// Panics implements [sweep.Subject].
func (s *Set[C]) Panics() []error {
	s.mu.Lock()
	defer s.mu.Unlock()
	panics := s.panics
	s.panics = nil
	return panics
}

// Exited implements [sweep.Subject]. A copy cannot exit without the test.
func (s *Set[C]) Exited(context.Context, int, exit.Outage) *sweep.Exit { return nil }

// CheckEvidence implements [sweep.Subject].
func (s *Set[C]) CheckEvidence() error { return nil }

// MongoDB implements [sweep.Subject]. The servers are the user's, so the sweep ends no session on them.
func (s *Set[C]) MongoDB() []string { return nil }
