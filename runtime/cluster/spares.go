package cluster

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/clock"
	"github.com/distkit/dist/internal/launch"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/manager/allowance"
	"github.com/distkit/dist/runtime/network/namespaces"
	"github.com/distkit/dist/runtime/volume"
	"github.com/distkit/dist/runtime/wire"
)

// A spare is a process of the test binary that no lease has. It is starting, ready, or failed.
type spare struct {
	env      uint64           // fingerprint of the environment it was started with
	until    time.Time        // when its start has failed, if it has not answered; zero if it has
	host     *namespaces.Host // whose network it is in; nil: that of this process
	own      bool             // it was started for one node, and is of no use to another
	inbox    *inbox           // what it asks goes there
	served   []string         // the last tests that had it, after which it was found clean
	began    time.Time        // its start
	spawned  chan struct{}    // closed when process is set, or ready is closed without it
	process  engine.Node      // started, but it may not have answered yet
	ready    chan struct{}    // closed when err, if any, and answered are set
	answered time.Time        // or failed
	err      error
	stop     context.CancelFunc // gives up a start in progress
	taken    bool               // somebody has it, or waits for it; guarded by the Spares
	settled  chan struct{}      // closed when nothing happens to it any more in the background
}

func (s *spare) isReady() bool {
	select {
	case <-s.ready:
		return true
	default:
		return false
	}
}

// dead reports whether it has failed, has ended, or is about to.
func (s *spare) dead() bool { return s.isReady() && (s.err != nil || !engine.IsFit(s.process)) }

// Spares are nodes of the test binary that no lease has: those that were started ahead of
// time, and used ones that are clean.
type Spares struct {
	Room   *allowance.Allowance // all nodes here are counted in it; nil: nobody counts
	Unused func() int           // how many more nodes fit into the memory that is free at the moment

	engine engine.Engine
	env    func() []string
	first  uint64       // fingerprint of the environment at the beginning
	dying  atomic.Int32 // nodes that are being killed

	mu     sync.Mutex
	spares []*spare // oldest first
	clean  []*spare
	due    *warming // spares to be started soon; nil if there are none
	closed bool
	// uncounted is how many of the first spares have no room on this machine yet: see WarmFirst.
	uncounted int
	going     sync.WaitGroup // starts and ends in the background
}

// NewSpares returns Spares, of which there are none yet. env returns the environment of nodes
// at the time.
func NewSpares(e engine.Engine, env func() []string) *Spares {
	return &Spares{engine: e, env: env, first: fingerprint(env())}
}

// fingerprint tells environments apart. If a test changes the environment (t.Setenv),
// it cannot have a spare that was started before the change. The working directory is
// not part of the fingerprint, because all nodes start in the package's directory.
func fingerprint(env []string) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, v := range env {
		if !strings.HasPrefix(v, "PWD=") && !strings.HasPrefix(v, "OLDPWD=") {
			h.WriteString(v)
			h.WriteByte(0)
		}
	}
	return h.Sum64()
}

// IsChanged reports whether a test has changed the environment since the beginning.
func (p *Spares) IsChanged() bool { return fingerprint(p.env()) != p.first }

// start begins the start of one process in the background, with an environment and its
// fingerprint.
func (p *Spares) start(env []string, print uint64, timeout time.Duration, at location, log string) *spare {
	host, disk := at.host, at.disk
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	now := time.Now()
	s := &spare{
		env: print, host: host, own: at != location{} || log != "", began: now, until: now.Add(timeout), inbox: newInbox(), stop: cancel,
		spawned: make(chan struct{}), ready: make(chan struct{}), settled: make(chan struct{}),
	}
	p.going.Go(func() {
		defer cancel()
		defer close(s.settled)
		n, err := p.engine.Start(ctx, engine.Spec{Launch: launch.Seal(launch.Options{Clock: at.clock.ForStart(), Trace: at.link.prepare()}), Env: env, Host: host, Disk: disk, Away: at.away, Log: log, Handler: s.inbox.handle, Ended: s.inbox.ended, Spawned: func(n engine.Node) {
			s.process = n
			close(s.spawned)
		}})
		told := s.process != nil
		if !told {
			s.process = n // not started, or by an engine that does not tell
		}
		s.err, s.answered = err, time.Now()
		close(s.ready)
		if !told {
			close(s.spawned)
		}
		p.rehearse(ctx, s)
	})
	return s
}

// A location is where one node is, and no other: the zero location is everywhere on this machine.
type location struct {
	host  *namespaces.Host // whose network it is in
	disk  *volume.Volume
	away  *engine.Away // it is not on this machine
	link  attachment   // it is traced
	clock *clock.Clock
}

// replace starts a process for one node, where that is, and with its log.
func (p *Spares) replace(timeout time.Duration, at location, log string) *spare {
	env := p.env()
	s := p.start(env, fingerprint(env), timeout, at, log)
	p.mu.Lock()
	defer p.mu.Unlock()
	s.taken = true
	return s
}

// rehearsal is an Identity in which every field has a value.
var rehearsal = sync.OnceValue(func() []byte {
	g := GroupIdentity{Group: "g", Size: 1, Addrs: map[string][]string{"p": {"a"}}}
	body, err := wire.Marshal(Identity{Cluster: "c", Name: "n", Dir: "d", Test: "t", Life: 1, Listen: map[string]string{"p": "a"}, GroupIdentity: g, Groups: []GroupIdentity{g}})
	if err != nil {
		panic(err) // strings: cannot happen
	}
	return body
})

// rehearse sends a spare its first request, while no test waits for the spare.
func (p *Spares) rehearse(ctx context.Context, s *spare) {
	p.mu.Lock()
	taken := s.taken
	p.mu.Unlock()
	if !taken && s.err == nil {
		s.process.Conn().Call(ctx, MethodPing, rehearsal()) // its lease will see if it fails
	}
}

// A warming is a number of spares to have, with today's environment.
type warming struct {
	n       int
	total   int // nodes that may run on this machine at once
	env     []string
	print   uint64
	timeout time.Duration
}

// WarmFirst starts one spare before anything else is done for a cluster that will be needed. What is
// left to find out until others may start takes as long as a part of its start. Warm has to follow, or
// GiveUp.
func (p *Spares) WarmFirst(timeout time.Duration) {
	env := p.env()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spares = append(p.spares, p.start(env, fingerprint(env), timeout, location{}, ""))
	p.uncounted = 1
}

// warmDelay is how long new spares wait, so that the first calls of a test have the
// processor to themselves.
const warmDelay = 5 * time.Millisecond

// Warm starts spares until n are ready or starting, as long as no more than total nodes run on
// this machine. It does so now, or with soon after a moment, unless WarmNow is called earlier.
func (p *Spares) Warm(n, total int, timeout time.Duration, soon bool) {
	env := p.env()
	p.mu.Lock()
	p.due = &warming{n, total, env, fingerprint(env), timeout}
	p.mu.Unlock()
	if soon {
		time.AfterFunc(warmDelay, p.WarmNow)
		return
	}
	p.WarmNow()
}

// WarmNow starts the spares that are due.
func (p *Spares) WarmNow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.due
	p.due = nil
	if w == nil || p.closed {
		return
	}
	p.prune(w.print)
	missing, uncounted := w.n-len(p.spares), min(p.uncounted, len(p.spares))
	p.uncounted = 0
	if missing+uncounted <= 0 {
		return
	}
	if p.Room != nil && !p.Room.Reserve(missing+uncounted, w.total, p.Unused) { // no room, or others wait for it
		for _, s := range p.spares[:uncounted] {
			p.discard(s)
		}
		p.spares = p.spares[uncounted:]
		return
	}
	for range missing {
		p.spares = append(p.spares, p.start(w.env, w.print, w.timeout, location{}, ""))
	}
	p.tell(nil)
}

// tell reports to the other test binaries on the machine how many nodes are idle here.
// room, if not nil, is the room of a cluster that has just taken some of them. p.mu is
// held.
func (p *Spares) tell(room *allowance.Grant) {
	if p.Room != nil {
		p.Room.Idle(len(p.spares)+len(p.clean)+int(p.dying.Load()), room)
	}
}

// Usable is how many idle nodes a cluster that can take n is going to take. Some of them may
// be dead, or have another environment. take finds these and replaces them.
func (p *Spares) Usable(n int, used bool) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	have := len(p.spares)
	if used {
		have += len(p.clean)
	}
	return min(n, have)
}

// GiveUp ends all of them.
func (p *Spares) GiveUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range append(p.spares, p.clean...) {
		p.discard(s)
	}
	p.spares, p.clean, p.uncounted = nil, nil, 0
}

// prune drops those that died, or whose environment is not the present one.
func (p *Spares) prune(print uint64) {
	keep := func(list []*spare) []*spare {
		kept := list[:0]
		for _, s := range list {
			if s.env == print && !s.dead() {
				kept = append(kept, s)
			} else {
				p.discard(s)
			}
		}
		return kept
	}
	p.spares, p.clean = keep(p.spares), keep(p.clean)
}

// discard ends a spare in the background. One that no test has used has
// nothing to write or to clean up, so it is killed.
func (p *Spares) discard(s *spare) {
	p.dying.Add(1)
	p.going.Go(func() {
		s.stop()
		<-s.ready
		if s.process != nil {
			s.process.Kill()
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.dying.Add(-1)
		p.tell(nil)
	})
}

// take hands out n spares for the present environment. If used ones will do, they come
// first. Then come ready spares, spares that are starting, and new ones. room is the
// room that the cluster has been granted.
func (p *Spares) take(n int, used bool, timeout time.Duration, room *allowance.Grant) []*spare {
	env := p.env()
	print := fingerprint(env)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prune(print)
	var taken []*spare
	if used {
		m := min(n, len(p.clean))
		taken = append(taken, p.clean[:m]...)
		p.clean = p.clean[m:]
	}
	for _, ready := range []bool{true, false} {
		rest := p.spares[:0:0]
		for _, s := range p.spares {
			if len(taken) < n && s.isReady() == ready {
				taken = append(taken, s)
			} else {
				rest = append(rest, s)
			}
		}
		p.spares = rest
	}
	p.tell(room)
	for len(taken) < n {
		taken = append(taken, p.start(env, print, timeout, location{}, ""))
	}
	for _, s := range taken {
		s.taken = true
	}
	return taken
}

// Clean returns how many used nodes are clean and idle.
func (p *Spares) Clean() int {
	print := fingerprint(p.env())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prune(print)
	return len(p.clean)
}

// giveBack takes back a spare that has not served, or that was found clean after a test.
func (p *Spares) giveBack(s *spare) {
	s.inbox.node.Store(nil) // it no longer belongs to that lease
	p.mu.Lock()
	defer p.mu.Unlock()
	s.taken = false
	switch {
	case p.closed || s.dead() || s.own:
		p.discard(s)
		return
	case len(s.served) > 0:
		p.clean = append(p.clean, s)
	default:
		p.spares = append(p.spares, s)
	}
	p.tell(nil)
}

// Await returns when every spare is ready or has failed, or with ctx's error.
func (p *Spares) Await(ctx context.Context) error {
	p.WarmNow()
	p.mu.Lock()
	spares := slices.Clone(p.spares)
	p.mu.Unlock()
	for _, s := range spares {
		select {
		case <-s.settled:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// drain returns all of them. From then on none is taken back.
func (p *Spares) drain() (spares, clean []*spare) {
	p.mu.Lock()
	defer p.mu.Unlock()
	spares, clean = p.spares, p.clean
	p.spares, p.clean, p.closed = nil, nil, true
	return spares, clean
}
