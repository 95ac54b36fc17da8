// Package copies makes values in the test's process the subject of a sweep. Each stands for a node: it has its own connections, which
// a relay carries, and a kill replaces it. If the values turn out to share their clients, they stand for one node together.
package copies

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/cluster/session/protect"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
	"github.com/distkit/dist/internal/sweep/exchange/copies/relay"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/secret"
)

// The ends of links: two members, the copy for checks, its predecessor, and then the servers.
const (
	checker     = 2
	retired     = 3 // see Set.retireChecker
	firstServer = 4
)

// A Set implements [exchange.Subject] and [exchange.Opener], for one sweep at a time.
type Set[C any] struct {
	source *Source[C]
	aside  *tap.Tap // follows the protocols of the connections that are not swept, in case they will be
	watch  watch
	usage  usage
	peer   peer

	mu       sync.Mutex
	abort    func(error) // see Source.Set
	hasLinks bool
	tap      *tap.Tap
	current  [firstServer]*instance[C] // nil if it is not open
	relays   []*relay.Relay            // also those of killed copies
	servers  []address.Server
	panics   []error
	id       string // of the run, until its check begins
	meddles  bool   // the copy for checks has done some of a request's work
	dialed   bool   // some client has reached a proxy
	sharing  sharing
	parallel bool            // other tests may be running beside the sweep
	fronts   map[uint16]bool // the ports of this process on which the copies may serve; see noteFronts
	settled  bool            // sharing is that of this sweep

	keepsChecker bool // even if it meddles; see WithSpares
}

// Attach implements [exchange.Subject]. It opens the copies in turn, so that each may migrate the database.
func (s *Set[C]) Attach(ctx context.Context, tap *tap.Tap) (detach func(), err error) {
	s.mu.Lock()
	s.tap, s.settled, s.sharing.oneProcess, s.panics = tap, false, false, nil
	isOpen, hasLinks, abort := s.sharing.kept, s.hasLinks, s.abort
	s.mu.Unlock()
	s.peer.join(abort)
	if !hasLinks {
		s.watch.start()
	}
	s.usage.start()
	if isOpen {
		s.refilter()
		return s.detach, nil
	}
	for slot := range retired {
		if err := s.openCopy(ctx, slot); err != nil {
			s.detach()
			return nil, err
		}
	}
	return s.detach, nil
}

func (s *Set[C]) detach() {
	s.peer.leave()
	s.watch.stop()
	s.usage.stop()
	if s.sharingNow().kept {
		s.source.keep(s)
	} else {
		s.closeAll()
	}
}

// closeAll closes the copies and their relays.
func (s *Set[C]) closeAll() {
	s.mu.Lock()
	areReplicas := s.settled && s.sharing.lines == nil
	s.mu.Unlock()
	var closing sync.WaitGroup
	for slot := range s.current {
		if c := s.take(slot); c != nil {
			closing.Go(func() { c.close(errClosed) })
		}
		if !areReplicas { // few clients may be closed twice at once
			closing.Wait()
		}
	}
	closing.Wait()
	s.mu.Lock()
	for _, r := range s.relays {
		closing.Go(r.Close)
	}
	s.relays = nil
	s.mu.Unlock()
	closing.Wait()
}

// refilter makes the open connections follow a change of the tap or of the sharing.
func (s *Set[C]) refilter() {
	s.mu.Lock()
	relays := slices.Clone(s.relays)
	s.mu.Unlock()
	for _, r := range relays {
		r.Refilter()
	}
}

// fail ends the current sweep.
func (s *Set[C]) fail(err error) {
	s.mu.Lock()
	abort := s.abort
	s.mu.Unlock()
	abort(err)
}

// take removes a copy from the set; nil if it is not open.
func (s *Set[C]) take(slot int) *instance[C] {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.current[slot]
	s.current[slot] = nil
	return c
}

// use begins a call of the copy that serves a member or the checks; nil if it is not open.
func (s *Set[C]) use(end int) *instance[C] {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.current[s.sharing.slotOf(end)]
	if c != nil {
		c.calls.Add(1)
	}
	return c
}

// Kill implements [exchange.Subject].
func (s *Set[C]) Kill(_ context.Context, member int) error {
	if c := s.take(s.sharingNow().slotOf(member)); c != nil {
		c.kill()
	}
	return nil
}

// Restart implements [exchange.Subject].
func (s *Set[C]) Restart(ctx context.Context, member int) error {
	return s.openCopy(ctx, s.sharingNow().slotOf(member))
}

// openCopy puts a new copy into a slot.
func (s *Set[C]) openCopy(ctx context.Context, slot int) error {
	c, err := s.newCopy(ctx, slot)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current[slot] = c
	return err
}

// newCopy opens a copy whose traffic counts as that of a slot. The copy is nil if that fails.
func (s *Set[C]) newCopy(ctx context.Context, slot int) (*instance[C], error) {
	opens.begun.Add(1)
	defer opens.ended.Add(1)
	c := newInstance[C](ctx, slot)
	c.relay = relay.New(relay.Hooks{
		Open: func(server address.Server, conn fault.Conn) fault.Filter { return s.filter(c, s.endOf(server), conn) },
		Fail: s.fail,
	})
	s.mu.Lock()
	s.relays = append(s.relays, c.relay)
	s.mu.Unlock()
	proxy := func(server address.Server) (string, error) {
		s.endOf(server)
		s.peer.noteProxy()
		return c.relay.Proxy(server)
	}
	defer s.noteFronts(listeningPorts())
	if err := c.open(ctx, s.source.open, proxy, s.fail); err != nil || ctx.Err() != nil {
		c.close(errClosed)
		return nil, cmp.Or(context.Cause(ctx), err) // a server that cannot be reached explains the function's error
	}
	return c, nil
}

// filter implements the Open function of relay.Hooks, for a connection through the proxy of a copy.
func (s *Set[C]) filter(c *instance[C], server int, conn fault.Conn) fault.Filter {
	lineNow := func() line { return line{int(c.slot.Load()), server} }
	s.mu.Lock()
	s.dialed = true
	tap := s.tap
	from, isSwept := s.sharing.senderOf(lineNow())
	s.mu.Unlock()
	if !isSwept {
		tap = s.aside
	}
	link := fault.Target{From: from, To: server}
	if tap.Refuses(link) { // it is too late to refuse, but a reset comes closest
		return nil
	}
	filter := tap.Open(link, conn, nil)
	return func(d fault.Direction, b []byte) bool {
		s.peer.noteTraffic(d, b)
		if s.usage.note(lineNow(), d, b); !isSwept {
			s.noteMeddling(b)
		}
		return filter(d, b)
	}
}

// noteMeddling gets the traffic of the copy for checks. If that has a worker, it may take the job of a request, which the sweep then
// could not break. Such a copy is open only during checks from then on.
func (s *Set[C]) noteMeddling(b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.meddles = s.meddles || s.id != "" && bytes.Contains(b, []byte(s.id))
}

// Bind returns the request that calls f with a member's copy, or nil if f is nil. A panic of f counts as one of the service.
func (s *Set[C]) Bind(f func(ctx context.Context, c C, id string) error) exchange.Request {
	if f == nil {
		return nil
	}
	request := s.onMember(f)
	return func(ctx context.Context, member int, id string) error {
		s.setID(id)
		s.usage.beginVisit(member, id)
		defer s.watch.request()()
		return request(ctx, member, id)
	}
}

// BindBefore is like Bind, for the function that precedes a run.
func (s *Set[C]) BindBefore(f func(ctx context.Context, c C, id string) error) exchange.Request {
	if f == nil {
		return nil
	}
	before := s.onMember(f)
	return func(ctx context.Context, member int, id string) error {
		s.usage.endVisit()
		return before(ctx, member, id)
	}
}

func (s *Set[C]) onMember(f func(ctx context.Context, c C, id string) error) exchange.Request {
	return func(ctx context.Context, member int, id string) error {
		s.watch.endIdle()
		s.peer.noteID(id)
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
func (s *Set[C]) BindCheck(f func(ctx context.Context, c C, id string, calls []error) error) exchange.Check {
	if f == nil {
		return nil
	}
	return func(ctx context.Context, id string, calls []error) error {
		s.watch.endIdle()
		s.usage.endVisit()
		s.peer.noteID(id)
		if s.setID(""); s.OpensForChecks() {
			defer s.closeChecker()
		}
		c := s.use(checker)
		for ; c == nil; c = s.use(checker) {
			if err := s.openCopy(ctx, checker); err != nil {
				return err
			}
		}
		err := c.call(ctx, func(ctx context.Context, value C) error { return f(ctx, value, id, calls) })
		if err == nil && len(calls) > 0 && errors.Join(calls...) == nil {
			s.peer.notePass()
		}
		return err
	}
}

func (s *Set[C]) setID(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id = id
}

func (s *Set[C]) closeChecker() {
	if c := s.take(checker); c != nil {
		c.close(errClosed)
		c.relay.Close()
	}
}

// Members implements [exchange.Subject].
func (s *Set[C]) Members() []int {
	if s.sharingNow().oneProcess {
		return []int{0}
	}
	return []int{0, 1}
}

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

// Node implements [exchange.Subject]. Servers are named by their kind and by the order in which via got them, since replay commands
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

// Unseen implements [exchange.Subject].
func (s *Set[C]) Unseen() (exchange.Unseen, error) {
	unseen := exchange.Unseen{Advice: "have the function given to InProcess make the client that the request uses, from the address that via returns"}
	s.mu.Lock()
	unseen.CheckHasWorker = s.meddles && !s.sharing.oneProcess
	if !s.dialed {
		unseen.Cause = "no client has dialed an address from via: if the function given to InProcess reuses a client that an earlier test closed, make it create a new client"
	}
	s.mu.Unlock()
	unseen.Cause = cmp.Or(s.peer.cause(), unseen.Cause)
	unseen.Servers, unseen.Others = s.bypasses()
	unseen.OfRequests = true
	return unseen, nil
}

// Conceal implements [exchange.Subject].
func (s *Set[C]) Conceal(text string) string { return secret.Mask(text) }

// Serves implements [exchange.Subject].
func (s *Set[C]) Serves() bool { return s.sharingNow().canKill() }

// Panics implements [exchange.Subject].
func (s *Set[C]) Panics() []error {
	s.mu.Lock()
	defer s.mu.Unlock()
	panics := s.panics
	s.panics = nil
	return panics
}

// Exited implements [exchange.Subject]. A copy cannot exit without the test.
func (s *Set[C]) Exited(context.Context, int, exit.Outage) *exchange.Exit { return nil }

// CheckEvidence implements [exchange.Subject].
func (s *Set[C]) CheckEvidence() error { return nil }

// MongoDB implements [exchange.Subject]. The servers are the user's, so the sweep ends no session on them.
func (s *Set[C]) MongoDB() []string { return nil }
