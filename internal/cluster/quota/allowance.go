package quota

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/text/plural"
)

// An Allowance is a process's part in what all may have. It is safe for
// concurrent use.
type Allowance struct {
	id    int
	name  string
	place func() (string, error)

	mu       sync.Mutex
	seat     seat
	told     bool // somebody has heard that nothing is limited
	closed   bool
	clusters []*idleCluster // least recently used first
	grants   []*Grant       // oldest first
	waiters  []*waiter      // in the order in which they asked; the first one stands in the queue
	ticket   int            // the process's place in there; 0: it has none
}

// New returns a process's part in the allowance kept in a directory that place
// finds or makes, at the first use. name is what others read of it while they wait.
func New(name string, place func() (string, error)) *Allowance {
	return &Allowance{id: rand.IntN(most), name: printable(name), place: place}
}

// A Request asks for the room of one cluster.
type Request struct {
	Nodes    int
	Total    int            // how many nodes may run at once
	Room     func() int     // how many more the memory that is free now bears; nil: any number
	Test     string         // who asks, for others to read
	Package  string         // the same; "": the name that New was given
	Holding  bool           // whoever asks has a cluster elsewhere: it must not wait
	Kept     bool           // the cluster stays until somebody ends it: who must be alone to have room does not wait for it
	Announce func(s string) // is told what it waits for, after a second and now and then; may be nil
	Warn     func(s string) // is told if nothing is limited, once in a process; may be nil

	// Stuck, if not nil, has the request wait even if the process holds other clusters. It is
	// polled, and reports whether their holders cannot go on until this request is granted.
	Stuck func() bool
	// Owner is the id of a process above this one whose clusters are leased to other processes, so
	// that it does not wait for this one; 0 if there is none.
	Owner int
}

// A Grant is room for a cluster. It ends with Release, or with the process.
type Grant struct {
	Over   int           // how many nodes there are beyond what may run at once
	Waited time.Duration // for others; 0 if there was room at once

	a     *Allowance
	nodes int
	kept  bool
	test  string
	since time.Time
}

// Busy is the error of a request whose time was up before there was room.
type Busy struct {
	Nodes, Used, Total int
	Waited             time.Duration
	Holders            []string // who has the rest, one a line
	Err                error    // the context's
}

func (e *Busy) Error() string {
	return fmt.Sprintf("no free capacity on this machine after %v: %s", e.Waited.Round(time.Millisecond), e.text())
}

func (e *Busy) text() string {
	text := fmt.Sprintf("%s requested, %d of %d in use", plural.Of(e.Nodes, "node"), e.Used, e.Total)
	if len(e.Holders) > 0 {
		text += ": " + strings.Join(e.Holders, "; ")
	}
	return text
}

func (e *Busy) Unwrap() error { return e.Err }

// A waiter is a request that has not been granted yet.
type waiter struct {
	Request
	begin time.Time
	wake  chan struct{}

	leaves  record    // who is first in the queue and does not take its turn,
	since   time.Time // and since when
	related bool      // its ancestors have been looked at
	leads   bool      // it is the first of its process
}

const (
	announceAfter = time.Second
	announceEvery = 30 * time.Second

	// How often who waits looks whether somebody has died, which nobody tells: the
	// first in the queue, and, for each request before it, any other. So hundreds that
	// wait cost little more than a few.
	headTick  = 20 * time.Millisecond
	queueTick = 200 * time.Millisecond
	mostTick  = 5 * time.Second

	// patience is how long a process may leave its turn: it is stopped, perhaps.
	patience = time.Second
)

// Open has the first use behind it, while nobody waits.
func (a *Allowance) Open() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.update(nil)
}

// Acquire returns when there is room for a cluster, or a *Busy when ctx ends. A
// context that has ended already still gets what is free.
func (a *Allowance) Acquire(ctx context.Context, r Request) (*Grant, error) {
	w := &waiter{Request: r, begin: time.Now(), wake: make(chan struct{}, 1)}
	w.Test = printable(w.Test)
	next := w.begin.Add(announceAfter)
	for {
		g, before := a.try(w)
		if g != nil {
			return g, nil
		}
		if w.leads && r.Stuck != nil && r.Stuck() {
			w.Holding = true
			continue
		}
		if now := time.Now(); now.After(next) {
			next = now.Add(announceEvery)
			if r.Announce != nil {
				r.Announce("for capacity on this machine: " + a.busy(w, nil).text())
			}
		}
		tick := headTick
		if before > 0 {
			tick = min(time.Duration(before)*queueTick, mostTick, time.Until(next))
		}
		select {
		case <-w.wake:
		case <-time.After(tick):
		case <-ctx.Done():
			return nil, a.busy(w, ctx.Err())
		}
	}
}

// try grants a request if there is room, and puts it into the queue otherwise,
// behind as many as it says.
func (a *Allowance) try(w *waiter) (g *Grant, before int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if w.Package != "" {
		a.name = printable(w.Package)
	}
	first := !slices.Contains(a.waiters, w)
	if first {
		a.waiters = append(a.waiters, w)
	}
	holding := w.Holding || w.Stuck == nil && a.holds()
	if w.leads = a.waiters[0] == w; !holding && !w.leads {
		return nil, slices.Index(a.waiters, w)
	}
	grant := func(over int) {
		a.drop(w)
		g = &Grant{a: a, nodes: w.Nodes, kept: w.Kept, test: w.Test, since: time.Now(), Over: over}
		if !first {
			g.Waited = time.Since(w.begin)
		}
		a.grants = append(a.grants, g)
		a.nudge() // the next one leads now
	}
	err := a.update(func(t *table) {
		if a.ticket == 0 {
			a.ticket = t.next()
		}
		q := ask{id: a.id, nodes: w.Nodes, ticket: a.ticket, total: w.Total, room: w.Room, holding: holding}
		q.yields = len(a.clusters) > 0
		v := t.judge(q)
		for !v.granted && (a.clear(t, q) || w.excused(*t, &q) || a.passes(t, q, w)) {
			v = t.judge(q)
		}
		before = v.before
		if v.granted {
			grant(v.over)
			a.requeue(*t, w)
			return
		}
		if before == 0 {
			for _, r := range *t {
				if r.spare > 0 && r.id != a.id {
					a.seat.wake(r)
				}
			}
			a.evict(a.shortfall(*t, w.Total), true)
		}
	})
	if err != nil {
		// Nobody can be asked. Tests are worth more than the limit.
		if g == nil {
			grant(0)
		}
		if !a.told && w.Warn != nil {
			a.told = true
			w.Warn(fmt.Sprintf("the number of nodes that run at once on this machine is not limited: %v", err))
		}
	}
	return g, before
}

// drop has a request wait no more.
func (a *Allowance) drop(w *waiter) {
	a.waiters = slices.DeleteFunc(a.waiters, func(o *waiter) bool { return o == w })
	if len(a.waiters) == 0 {
		a.ticket = 0
	}
}

// requeue sends the process to the end of the queue when its first request has left, so that
// one with many parallel tests takes turns with the others.
func (a *Allowance) requeue(t table, left *waiter) {
	if left.leads && len(a.waiters) > 0 {
		a.ticket = t.next()
	}
}

// position is the process's ticket, or one behind all others if it does not wait.
func (a *Allowance) position() int { return cmp.Or(a.ticket, most) }

// nudge has those who wait here look again.
func (a *Allowance) nudge() {
	for _, w := range a.waiters {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}

// nudged is called when another process has written into this one's pipe: it has
// made room, or needs some.
func (a *Allowance) nudged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.nudge()
	if len(a.clusters) > 0 {
		a.update(func(t *table) {
			if before, head := t.queue(ask{id: a.id, ticket: a.position()}); before > 0 {
				a.evict(head.wants, false)
			}
		})
	}
}

// clear takes those out of the way of a request that have ended, and reports whether
// there were any. Of those before it in the queue only the first is looked at.
func (a *Allowance) clear(t *table, q ask) bool {
	before, head := t.queue(q)
	all := len(*t)
	*t = slices.DeleteFunc(*t, func(r record) bool {
		inTheWay := r == head || before == 0 && r.nodes() > 0
		return r.id != a.id && inTheWay && a.seat.dead(r)
	})
	return len(*t) < all
}

// excused reports whether a request need not wait, as a process above this one has a
// cluster: a test that runs go test itself, say. It waits for us.
func (w *waiter) excused(t table, q *ask) bool {
	if w.related {
		return false
	}
	w.related = true
	above := ancestors()
	w.Holding = slices.ContainsFunc(t, func(r record) bool { return r.id != q.id && r.tests > 0 && above[r.pid] && r.pid != w.Owner })
	q.holding = w.Holding
	return w.Holding
}

// passes takes the first out of the queue if it has not taken its turn for too long,
// and reports whether it has. A process that goes on comes back with its old ticket.
func (a *Allowance) passes(t *table, q ask, w *waiter) bool {
	before, head := t.queue(q)
	if before == 0 || !t.judge(ask{id: head.id, nodes: head.wants, ticket: head.ticket, total: w.Total, room: w.Room}).granted {
		w.leaves = record{}
		return false
	}
	if w.leaves != head {
		w.leaves, w.since = head, time.Now()
	}
	if time.Since(w.since) < patience {
		return false
	}
	out := head
	out.wants, out.ticket = 0, 0
	os.Rename(filepath.Join(a.seat.dir, head.file()), filepath.Join(a.seat.dir, out.file()))
	(*t)[slices.Index(*t, head)] = out
	return true
}

// busy is who has what a request waits for. If err says that its time is up, it waits
// no more.
func (a *Allowance) busy(w *waiter, err error) *Busy {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := &Busy{Nodes: w.Nodes, Total: w.Total, Waited: time.Since(w.begin), Err: err}
	q := ask{id: a.id, ticket: a.ticket}
	if err != nil {
		a.drop(w)
		a.nudge()
	}
	a.update(func(t *table) {
		if err != nil {
			a.requeue(*t, w)
		}
		var have table
		for _, r := range *t {
			if r.nodes() > 0 {
				have = append(have, r)
				b.Used += r.nodes()
			}
		}
		before, _ := t.queue(q)
		b.Holders = holders(a.users(have), before, time.Now())
		if used := a.used(); len(used) > 0 {
			own := User{Name: a.name, PID: os.Getpid(), Test: testsOf(used), Since: used[0].since}
			for _, g := range used {
				own.Nodes += g.nodes
			}
			b.Holders = slices.Insert(b.Holders, 0, own.describe(time.Now()))
		}
	})
	return b
}

// holds reports whether a test of this process has a cluster.
func (a *Allowance) holds() bool { return len(a.used()) > 0 }

// used are the grants of the clusters that tests have, oldest first.
func (a *Allowance) used() []*Grant {
	return slices.DeleteFunc(slices.Clone(a.grants), func(g *Grant) bool { return g.kept || a.idleAs(g) != nil })
}

// testsOf names who has asked for some grants.
func testsOf(grants []*Grant) string {
	if len(grants) > 1 {
		return fmt.Sprintf("%s and %d more", grants[0].test, len(grants)-1)
	}
	return grants[0].test
}

// Release gives the room back: the cluster's nodes have ended.
func (g *Grant) Release() {
	g.change(func(a *Allowance) { a.grants = slices.DeleteFunc(a.grants, func(o *Grant) bool { return o == g }) })
}

// own is what the others are to know of this process: the name of its file, and what
// is in there.
func (a *Allowance) own() (r record, text string) {
	r = record{id: a.id, pid: os.Getpid()}
	test, since := "", int64(0)
	for _, g := range a.grants {
		switch idle := a.idleAs(g); {
		case g.kept, idle != nil && idle.private && !idle.leaving:
			r.kept += g.nodes
		case idle != nil:
			r.spare += g.nodes
		default:
			r.tests += g.nodes
		}
	}
	if len(a.waiters) > 0 && (a.waiters[0].Stuck != nil || !a.holds()) {
		w := a.waiters[0]
		r.wants, r.ticket, test = w.Nodes, a.ticket, w.Test
	}
	if len(a.grants) > 0 {
		test, since = testsOf(a.grants), a.grants[0].since.UnixMilli()
	}
	for _, n := range r.fields() {
		*n = min(*n, most)
	}
	return r, fmt.Sprintf("%d\n%s\n%s\n", since, a.name, test)
}
