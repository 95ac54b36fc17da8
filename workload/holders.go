package workload

import (
	"math/rand/v2"
	"time"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

// A holder is an owner that has acquired a lock. It stops waiting when the final read begins.
type holder struct {
	*locks
	name, owner oplog.Value
	lost        bool // the lock was lost, or the adapter was closed
}

func (h *holder) step(f oplog.Func) oplog.Step {
	return oplog.Step{Func: f, Key: h.name, Value: h.owner}
}

// keepRenewing holds the lock for one to five TTLs.
func (h *holder) keepRenewing(s *clients.Session) {
	const perTTL = 4
	var renewals int
	s.Sync(func(r *rand.Rand) { renewals = perTTL + r.IntN(4*perTTL) })
	for ; renewals > 0 && !h.lost && h.finishing.sleep(s.Context(), h.ttl/perTTL); renewals-- {
		h.renew(s)
	}
	h.finish(s)
}

// fallSilent simulates a client that is paused for about a TTL, and then either continues as if it still held the
// lock, or dies.
func (h *holder) fallSilent(s *clients.Session) {
	var silence time.Duration
	var end clients.Sequel
	var mustVanish bool
	s.Sync(func(r *rand.Rand) {
		silence, end = between(r, h.ttl/2, h.ttl*17/10), []clients.Sequel{h.finish, h.release, h.vanish}[r.IntN(3)]
		mustVanish, h.abandoned[h.name] = h.awaitsExpiry && !h.abandoned[h.name], true
	})
	if h.name == loneSilentLock {
		h.renew(s)
	}
	switch slept := h.finishing.sleep(s.Context(), silence); {
	case mustVanish: // so that even the shortest run sees a lock expire
		h.vanish(s)
	case slept:
		end(s)
	default:
		h.finish(s)
	}
}

// finish renews the lock and then releases it. The renewal proves how long the lock was held.
func (h *holder) finish(s *clients.Session) {
	if !h.lost {
		h.renew(s)
	}
	h.release(s)
}

func (h *holder) renew(s *clients.Session) {
	called := time.Now()
	op := s.Do(h.step(oplog.Renew), nil)
	h.lost = op.Steps[0].Func == oplog.RenewMiss || !s.Connected()
	if !s.Connected() { // the call was abandoned, and the driver may have closed the adapter already
		s.Note(h.step(oplog.Abandon), called)
	}
}

func (h *holder) release(s *clients.Session) {
	if !s.Connected() {
		return
	}
	op := s.Do(h.step(oplog.Release), nil)
	if op.Outcome != oplog.OK { // the adapter may be keeping the lock alive
		s.Disconnect()
	}
}

func (h *holder) vanish(s *clients.Session) {
	s.Note(h.step(oplog.Abandon), time.Now())
	s.Disconnect()
}
