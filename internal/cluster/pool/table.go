package pool

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/lease"
)

const (
	// maxIdle is how many idle clusters a pool keeps while no request waits for quota. The limit applies separately to clusters
	// that keep their data. It is needed because the quota counts a node as 16 MiB, and a database takes far more.
	maxIdle = 4
	// maxOvertaken is how long a request that waits for quota may be overtaken by later requests that reuse a cluster, which is
	// cheaper than an eviction and a start.
	maxOvertaken = 30 * time.Second
)

// A table decides which slot a request gets, and which slots are retired. It touches no node.
type table struct {
	evicted func(*slot) // is called on a new goroutine for each slot that it evicts

	mu       sync.Mutex
	slots    []*slot        // the oldest first
	leaving  map[*slot]bool // retired, and not stopped yet
	starters []*claim       // the claims that wait to start their clusters, in order
	lastUsed time.Time
	busy     bool // see Pool.SetBusy
	closed   bool
}

// enqueue puts a claim into the queue of the slot that suits it best, or else of a new slot from create.
func (t *table) enqueue(c *claim, create func() (*slot, error)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return clustererr.Gone("lease a cluster of "+c.Programs(), "", errors.New("it is ending"))
	}
	if c.Cluster != "" {
		i := slices.IndexFunc(t.slots, func(s *slot) bool { return s.id == c.Cluster && s.key != "" })
		if i < 0 {
			return clustererr.Gone("lease cluster "+c.Cluster, c.Cluster, nil)
		}
		if reason := c.Mismatch(t.slots[i].request.Shape(), "", ""); reason != "" {
			return clustererr.Unfit(c.Cluster, reason)
		}
		c.place = join(t.slots[i], c)
		return nil
	}
	if s := t.pick(c, func(*slot) bool { return true }); s != nil {
		c.place = join(s, c)
		return nil
	}
	s, err := create()
	if err != nil {
		return err
	}
	t.slots = append(t.slots, s)
	c.place = join(s, c)
	return nil
}

func join(s *slot, c *claim) place {
	if g := s.grant.Load(); g != nil && len(s.queue.holders) == 0 {
		g.Use()
	}
	return place{slot: s, ticket: s.queue.add(c.Request)}
}

// pick returns a slot that admits a claim at once: a slot that other requests share, or else the oldest idle slot, so that
// serial tests stay on one cluster. It returns nil if there is none. t.mu is held.
func (t *table) pick(c *claim, eligible func(*slot) bool) (idle *slot) {
	for _, s := range t.slots {
		switch {
		case c.key == "" || s.key != c.key || !eligible(s):
		case c.queues:
			return s
		case s.queue.idle():
			if idle == nil {
				idle = s
			}
		case len(s.queue.waiting) == 0 && s.queue.admits(c.Shared):
			return s
		}
	}
	return idle
}

// beginStart moves a claim to a running cluster with the same key, if one is free by now. Otherwise it adds the claim to
// t.starters: if such a cluster becomes free before endStart, the claim is moved then, and interrupt is called.
func (t *table) beginStart(c *claim, interrupt context.CancelFunc) (moved bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.queues || c.Cluster != "" {
		return false
	}
	c.interrupt = interrupt
	if s := t.pick(c, func(s *slot) bool { return s != c.slot && s.occupant.cluster.Load() != nil }); s != nil {
		c.move(s)
		return true
	}
	t.starters = append(t.starters, c)
	return false
}

func (c *claim) move(to *slot) {
	c.moved = join(to, c)
	c.interrupt()
}

// endStart ends the wait of beginStart, and reports whether the claim has been moved.
func (t *table) endStart(c *claim) (moved bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.starters = slices.DeleteFunc(t.starters, func(other *claim) bool { return other == c })
	return c.moved.slot != nil
}

// A fate is what becomes of a cluster when a claim leaves it.
type fate int

const (
	taken   fate = iota // other claims hold it, or it is already being stopped
	idle                // it stays in the pool
	retired             // the caller has to stop it
)

// leave takes a claim out of its queue. If the cluster is then idle, it is recycled if keep is true, and retired otherwise.
func (t *table) leave(c *claim, keep bool) fate {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := c.slot
	t.lastUsed = time.Now()
	s.queue.remove(c.ticket)
	switch {
	case !s.queue.idle() || s.isRetired():
		return taken
	case !keep || s.key == "" || s.occupant.cluster.Load() == nil:
		t.retireLocked(s)
		return retired
	}
	return t.recycle(s)
}

// recycle gives a cluster that has become idle to the first claim that waits to start a cluster with the same key, or else
// offers it for eviction. t.mu is held.
func (t *table) recycle(s *slot) fate {
	grant, lasts := s.grant.Load(), s.request.KeepsData()
	if i := slices.IndexFunc(t.starters, func(c *claim) bool { return c.key == s.key }); i >= 0 {
		next := t.starters[i]
		needsQuota := func(c *claim) bool { return c.slot.grant.Load() == nil }
		starved := func(c *claim) bool { return needsQuota(c) && time.Since(c.ticket.Since) > maxOvertaken }
		// A claim that already has its quota returns it when it moves, so it overtakes no other claim.
		if grant != nil && !s.pinned && !lasts && needsQuota(next) && (slices.ContainsFunc(t.starters[:i], starved) || grant.Contended()) {
			t.evict(s)
			return taken
		}
		t.starters = slices.Delete(t.starters, i, i+1)
		next.move(s)
		return taken
	}
	if s.pinned {
		return idle
	}
	s.idleSince = time.Now()
	if grant != nil {
		grant.Idle(lasts, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.evict(s)
		})
	}
	alike := slices.DeleteFunc(slices.Clone(t.slots), func(o *slot) bool { return o.pinned || o.request.KeepsData() != lasts || !o.queue.idle() })
	if len(alike) > maxIdle {
		t.evict(slices.MinFunc(alike, func(a, b *slot) int { return a.idleSince.Compare(b.idleSince) }))
	}
	return idle
}

// evict retires a slot, unless it is pinned or in use. t.mu is held.
func (t *table) evict(s *slot) {
	if !s.pinned && s.queue.idle() && !s.isRetired() {
		t.retireLocked(s)
		go t.evicted(s)
	}
}

// retire makes a slot refuse all requests, and reports whether it did. Without force, it skips a slot that is in use or already
// retired. The caller must stop the cluster, and call forget.
func (t *table) retire(s *slot, force bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !force && (!s.queue.idle() || s.isRetired()) {
		return false
	}
	t.retireLocked(s)
	return true
}

func (t *table) retireLocked(s *slot) {
	t.slots = slices.DeleteFunc(t.slots, func(other *slot) bool { return other == s })
	t.leaving[s] = true
	s.retire()
	s.queue.turnAway()
}

// forget gives back the quota of a retired slot, and makes close no longer return it.
func (t *table) forget(s *slot) {
	s.releaseGrant()
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.leaving, s)
}

// close refuses all further requests, and returns the slots that have not been forgotten.
func (t *table) close() []*slot {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	return slices.AppendSeq(slices.Clone(t.slots), maps.Keys(t.leaving))
}

func (t *table) pin(s *slot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s.pinned = true
}

func (t *table) isPinned(s *slot) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return s.pinned
}

func (t *table) list() []*slot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.slots)
}

func (t *table) empty() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.slots)+len(t.leaving) == 0
}

// idleFor returns how long no slot has been in use.
func (t *table) idleFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy || slices.ContainsFunc(t.slots, func(s *slot) bool { return !s.queue.idle() }) {
		return 0
	}
	return time.Since(t.lastUsed)
}

func (t *table) setBusy(busy bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy, t.lastUsed = busy, time.Now()
}

// holders returns how many claims a slot has admitted.
func (t *table) holders(s *slot) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(s.queue.holders)
}

// ahead describes the requests that a claim is waiting for.
func (t *table) ahead(c *claim) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return "cluster " + c.slot.id + " is leased: " + c.slot.queue.ahead(c.ticket)
}

// markStart notes that the cluster of a slot begins to start now, after its build and its wait for capacity.
func (t *table) markStart(s *slot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s.created = time.Now()
}

// describe adds what the table knows of a slot to the description of its cluster.
func (t *table) describe(s *slot, info *lease.Info) {
	t.mu.Lock()
	defer t.mu.Unlock()
	info.ID, info.Program, info.Started = s.id, s.request.Programs(), s.created
	s.queue.describe(info)
}
