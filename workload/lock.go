package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
)

// A LockClient is the adapter for named locks, leases or elections. Each attempt has a new owner. An adapter holds
// at most one lock at a time, and receives all calls about that lock while it holds it, even after errors. It must not
// mistake a late reply to a failed call for the reply to the next one. If the client library renews in the background,
// Close has to stop that.
//
// To test a leader election, treat leadership as the lock: Acquire campaigns, Renew confirms the leadership, Release
// resigns, and the term is the fencing token.
type LockClient interface {
	// Acquire tries to take a lock for the TTL. If the lock is taken, it returns false well before the deadline of ctx.
	// token is the fencing token, or 0 if the system has none. The lock must stay held after ctx is done.
	Acquire(ctx context.Context, name, owner string) (token uint64, ok bool, err error)
	// Renew restarts the TTL. It reports whether the owner has held the lock ever since Acquire, so it must never take
	// a free lock. If it cannot tell, it returns an error.
	Renew(ctx context.Context, name, owner string) (ok bool, err error)
	// Release frees a lock if the owner still holds it. It is also called after the lock has expired.
	Release(ctx context.Context, name, owner string) error
}

// A Tenure tells [Lock] whether a holder can count on keeping its lock until the TTL ends. For a lock that
// lasts as long as its connection, pass [Revocable] and a TTL of one second.
type Tenure string

// The tenures.
const (
	Leased    Tenure = check.Leased    // for the TTL, from the call that acquired or renewed it
	Revocable Tenure = check.Revocable // not at all: the system may take it away at any time, as when a session breaks
)

// Lock starts clients that compete for a few locks. Some holders release at once, some keep renewing, and some
// stall until after their lease has expired. [Workload.Check] fails if a lock has two holders, if fencing tokens do
// not increase, if a lock is still taken ttl plus [Liveness] after healing, or if a [Leased] lock is lost before
// its TTL. Names and owners look like "w5f3a09c1-17".
//
// # Leases
//
// ttl is the time to live that the adapter asks for, from 1 ms to 24 hours. Check waits for 1.25 TTLs to test
// expiry and renewal. If ttl exceeds both a minute and [Liveness], Check does not wait, and fails with "not checked"
// unless the history already shows an expiry and a renewal. If -timeout leaves no time for the wait, the test is
// skipped.
//
// A search tests expiry and renewal in its first trial, in one of every eight trials, and in added trials if they are
// still missing. So choose a short TTL, which also lets more leases expire during faults.
//
// # Anomalies
//
// A holder that is paused may lose its lock at any time. The checker therefore relies only on times that delays cannot
// distort. A lock is granted when Acquire returns, and confirmed when the last successful Acquire or Renew was called.
// It is promised for almost one TTL after its confirmation, unless it is released earlier.
//
//   - two holders: The lock was confirmed to each of two clients after it was granted to the other.
//   - reused token: Two holders got the same token.
//   - token regression: The lock was confirmed to a holder after it was granted with a greater token.
//   - overlapping leases: The lock was promised to two clients at once.
//   - lost lease: Renew returned false while the lock was promised.
//   - stuck lock: After healing, the lock is refused for the TTL plus [Liveness].
//
// Clock faults change when leases expire, so they excuse the last three anomalies. [Revocable] allows overlapping and
// lost leases. Without fencing tokens, the checker therefore cannot detect a system that wrongly forgets such locks.
//
// To pass, a history needs at least one refused Acquire, one renewal, and one lock that passes to another client.
func Lock(t testing.TB, c *dist.Cluster, tenure Tenure, ttl time.Duration, dial func(*dist.Node) (LockClient, error), opts ...Option) *Workload {
	t.Helper()
	if ttl < time.Millisecond || ttl > 24*time.Hour {
		return &Workload{t, clients.Refuse(t, "lock", fmt.Errorf("the TTL is %v: pass the TTL that the adapter requests for its locks, from 1ms to 24h", ttl))}
	}
	g := &locks{items: items{prefix: newPrefix()}, ttl: ttl, finishing: make(signal)}
	w := clients.Workload{Name: "lock", Model: string(tenure), TTL: ttl, NoReaders: true, NeedsFinalRead: true, Excuse: excuse.SkewedLease, EvidenceItems: g.evidenceItems}
	return start(t, c, w, dial, opts, func(o clients.Options) clients.Generator {
		g.options, g.awaitsExpiry = o, ttl <= o.Liveness/2
		return g
	})
}

// A lock's number determines how its holders behave.
const (
	briefLock oplog.Value = 1 + iota
	renewedLock
	// A stalled holder of silentLock wakes up while another client holds the lock. A stalled holder of loneSilentLock
	// has renewed its lease, and wakes up after other clients have acquired and released the lock.
	silentLock
	loneSilentLock
	// Locks from freshLock on are also held briefly, and each is used only for a while. So clients race to create a
	// lock, and have a lock to acquire while the other locks wait to expire.
	freshLock
)

const (
	freshEvery    = 40 // a new fresh lock is used after this many attempts on any lock
	maxHolders    = 4  // background holders per lock, in case the system grants every request
	maxFinalLocks = 100
	finalSpacing  = 20 * time.Millisecond // between two attempts on one lock
)

type locks struct {
	items        // generates the owners; lock names use the same prefix
	ttl          time.Duration
	options      clients.Options
	holders      [freshLock]int  // the number of background holders, by lock
	awaitsExpiry bool            // Check can afford to wait for a TTL
	abandoned    [freshLock]bool // a holder of the lock has been told to vanish
	finishing    signal

	recovery          clients.Recovery
	unfreed           []*finalLock // locks that the final read has yet to acquire
	renewed, released bool         // the final read has renewed, or released, some lock
	spare             *finalLock   // a new lock to renew and release, in case the others stay taken
	probes            []*probe
	unprobed          evidence.List // what the history lacks, if the TTL is too long for probes
	expired           signal        // the lock that a probe has abandoned was acquired again
}

// A finalLock is a lock that may never have been released. Only one client at a time tries to acquire it, because
// competing clients could prevent each other from reaching a quorum.
type finalLock struct {
	name     oplog.Value
	busy     bool
	failed   bool // the last attempt has returned an error
	notUntil time.Time
}

// due reports whether a client should try to acquire the lock now. An unanswered attempt may acquire it again, so nodes
// that are not serving are only a last resort.
func (f *finalLock) due(serves bool) bool {
	return !f.busy && (serves || f.failed) && time.Now().After(f.notUntil)
}

// tried records an attempt that has ended.
func (f *finalLock) tried(op *oplog.Op) {
	f.busy, f.failed, f.notUntil = false, op.Outcome != oplog.OK, time.Now().Add(finalSpacing)
}

func (g *locks) Next(turn clients.Turn) []oplog.Step {
	name := briefLock + oplog.Value(turn.Rand.IntN(int(freshLock)))
	if name == freshLock {
		name += g.last / freshEvery
	}
	return g.attempt(name)
}

func (g *locks) attempt(name oplog.Value) []oplog.Step {
	g.last++
	return []oplog.Step{{Func: oplog.Acquire, Key: name, Value: g.last}}
}

func (g *locks) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	c, s := adapter.(LockClient), steps[0]
	name, owner := g.text(s.Key), g.text(s.Value)
	switch s.Func {
	case oplog.Release:
		return nil, c.Release(ctx, name, owner)
	case oplog.Renew:
		ok, err := c.Renew(ctx, name, owner)
		return func(op *oplog.Op, _ *oplog.Symbols) clients.Sequel {
			if !ok {
				op.Steps[0].Func = oplog.RenewMiss
			}
			return nil
		}, err
	}
	token, ok, err := c.Acquire(ctx, name, owner)
	return func(op *oplog.Op, _ *oplog.Symbols) clients.Sequel {
		if !ok {
			op.Steps[0].Func = oplog.AcquireMiss
			return nil
		}
		op.Steps[0].Position = token
		return g.hold(s.Key, s.Value)
	}, err
}

// hold returns the sequel that an owner runs after acquiring a lock.
func (g *locks) hold(name, owner oplog.Value) clients.Sequel {
	h := &holder{locks: g, name: name, owner: owner}
	if p := g.probeOf(name); p != nil {
		return p.grant(h)
	}
	if name == briefLock || name >= freshLock || g.finishing.fired() || g.holders[name] == maxHolders || name == loneSilentLock && g.holders[name] > 0 {
		return h.finish
	}
	keep := h.fallSilent
	if name == renewedLock {
		keep = h.keepRenewing
	}
	g.holders[name]++
	return func(s *clients.Session) {
		s.Detach(func(s *clients.Session) {
			keep(s)
			s.Sync(func(*rand.Rand) { g.holders[name]-- })
		})
	}
}

func (g *locks) Done(_ *oplog.Log, op *oplog.Op) {
	s := op.Steps[0]
	if op.Final && op.Outcome == oplog.OK {
		g.renewed, g.released = g.renewed || s.Func == oplog.Renew, g.released || s.Func == oplog.Release
	}
	if p := g.probeOf(s.Key); p != nil && (s.Func == oplog.Acquire || s.Func == oplog.AcquireMiss) {
		p.tried(op)
	}
	i := slices.IndexFunc(g.unfreed, func(f *finalLock) bool { return f.name == s.Key })
	switch {
	case i < 0:
		if !g.finishing.fired() && (s.Key < freshLock || op.Outcome != oplog.OK && len(g.unfreed) < maxFinalLocks) {
			g.unfreed = append(g.unfreed, &finalLock{name: s.Key})
		}
	case !op.Final, s.Func != oplog.Acquire && s.Func != oplog.AcquireMiss:
	case op.Outcome == oplog.OK && (s.Func == oplog.Acquire || g.recovery.Skewed): // after a clock fault, the expiry may be hours away
		g.unfreed = slices.Delete(g.unfreed, i, i+1)
	default:
		g.unfreed[i].tried(op)
	}
}

func (g *locks) Finish(r clients.Recovery) {
	g.recovery = r
	close(g.finishing)
	g.startProbes(r)
}

func (g *locks) Final(turn clients.Turn) []oplog.Step {
	if !(g.renewed && g.released) && !slices.Contains(g.unfreed, g.spare) {
		g.spare = &finalLock{name: freshLock + g.last, notUntil: time.Now().Add(finalSpacing)}
		g.unfreed = append(g.unfreed, g.spare)
	}
	// The lock that has waited longest goes first, so that slow or few clients get to all of them.
	var next *finalLock
	consider := func(f *finalLock) {
		if f.due(slices.Contains(g.recovery.Serving, turn.Node)) && (next == nil || f.notUntil.Before(next.notUntil)) {
			next = f
		}
	}
	for _, f := range g.unfreed {
		consider(f)
	}
	for _, p := range g.probes {
		if p.grants < 2 && !p.timedOut() {
			consider(&p.finalLock)
		}
	}
	if next == nil {
		return nil
	}
	next.busy = true
	return g.attempt(next.name)
}

func (g *locks) Progress() (int, clients.Finality) {
	left := len(g.unfreed)
	for _, p := range g.probes {
		if !p.over() {
			left++
		}
	}
	switch {
	case !g.renewed, !g.released, slices.ContainsFunc(g.unfreed, func(f *finalLock) bool { return f.failed }):
		return -left, clients.Unfinished
	case left == 0:
		return 0, clients.Finished
	}
	return -left, clients.Overdue
}
