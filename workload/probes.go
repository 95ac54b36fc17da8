package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file takes leases through their whole life during the final read. The random holders of holders.go do that only in
// a run of many TTLs. The probes run side by side on a healed cluster, so they need little more than one.

// A probe is a new lock with two scripted owners. The second keeps asking for the lock while the first holds it.
type probe struct {
	finalLock
	first, second script
	waitTimeout   time.Duration // how long each owner may take to get the lock
	giveUp        time.Time     // when that has passed; the checker then says what is missing
	grants        int
	replaced      signal // the second owner has had the lock
	left          signal // the first owner's script has ended
	done          signal // so has the second's
}

// A script is what an owner of a probe does once it has the lock.
type script func(*probe, *holder, *clients.Session)

// maxProbedTTL is the longest TTL that Check waits for, unless Liveness is longer.
const maxProbedTTL = time.Minute

// startProbes adds the probes for which there is time.
func (g *locks) startProbes(r clients.Recovery) {
	// More anomalies could change the identity of a failure, and so the meaning of its saved plan.
	c := check.Lock(context.Background(), r.History)
	if c.Verdict == check.Invalid {
		return
	}
	begin, slack := time.Now(), g.options.Liveness
	if r.Skewed { // the expiry may be hours away
		begin, slack = begin.Add(check.SkewAftermath), g.options.Timeout
	}
	add := func(waitTimeout time.Duration, first, second script) *probe {
		g.last++
		p := &probe{
			finalLock: finalLock{name: freshLock + g.last, notUntil: begin}, first: first, second: second,
			waitTimeout: waitTimeout, giveUp: begin.Add(waitTimeout), replaced: make(signal), left: make(signal), done: make(signal),
		}
		g.last++ // the spare lock is named in the same way
		g.probes = append(g.probes, p)
		return p
	}
	if slices.ContainsFunc(c.EvidenceItems.Unmet(), func(i evidence.Item) bool { return i.Subject == check.LockRelease }) {
		add(g.options.WaitTimeout(), releaseAtOnce, releaseAtOnce)
	}
	if g.ttl > max(maxProbedTTL, g.options.Liveness) {
		g.unprobed = c.EvidenceItems.Such(func(i evidence.Item) bool { return !i.Met && i.Subject != check.LockRelease })
		return
	}
	if !r.Afford(g.ttl * 5 / 4) {
		return
	}
	waitTimeout := g.ttl + max(slack, g.expiryMargin()+g.options.Timeout)
	g.expired = add(waitTimeout, abandon, releaseAtOnce).done
	add(waitTimeout, afterRenewing(abandon), releaseAtOnce)
	add(waitTimeout, outlast, releaseAtOnce)
	add(waitTimeout, whenReplaced(releaseLate), awaitFirst)
	add(waitTimeout, whenReplaced(releaseAtOnce), awaitFirst)
	add(waitTimeout, afterRenewing(whenReplaced(releaseAtOnce)), releaseBeforeFirst)
}

// evidenceItems returns the items that no run will meet, because its TTL is too long to wait for. The checker lists them too, but to the
// checker they are missing by chance.
func (g *locks) evidenceItems(*oplog.Log, func(*oplog.Op) bool) (list evidence.List) {
	for _, item := range g.unprobed {
		list = append(list, evidence.Lease.Unmet(item.Subject, evidence.Always, fmt.Sprintf("a TTL of %v is too long for Check to wait for", g.ttl)))
	}
	return list
}

// expiryMargin is how much later than one lease another may expire, since servers look for expired leases periodically.
func (g *locks) expiryMargin() time.Duration { return max(g.ttl/4, min(g.ttl, time.Second)) }

// probeOf returns the probe that is waiting for an owner of a lock, or nil.
func (g *locks) probeOf(name oplog.Value) *probe {
	for _, p := range g.probes {
		if p.name == name && p.grants < 2 {
			return p
		}
	}
	return nil
}

// grant returns the sequel for the probe's next owner.
func (p *probe) grant(h *holder) clients.Sequel {
	p.grants++
	p.giveUp = time.Now().Add(p.waitTimeout)
	run, ended := p.first, p.left
	if p.grants == 2 {
		run, ended = p.second, p.done
	}
	return func(s *clients.Session) {
		s.Detach(func(s *clients.Session) {
			run(p, h, s)
			s.Sync(func(*rand.Rand) { close(ended) })
		})
	}
}

// timedOut reports whether an attempt has failed to get the lock after the probe's timeout had run out.
func (p *probe) timedOut() bool { return p.notUntil.After(p.giveUp) }

// over reports whether the final read need not wait for the probe.
func (p *probe) over() bool { return p.left.fired() && p.done.fired() || p.timedOut() }

// releaseAtOnce renews first, like any brief holder.
func releaseAtOnce(_ *probe, h *holder, s *clients.Session) { h.finish(s) }

func abandon(_ *probe, h *holder, s *clients.Session) { h.vanish(s) }

// afterRenewing tests the lease that Renew grants, instead of the one from Acquire.
func afterRenewing(next script) script {
	return func(p *probe, h *holder, s *clients.Session) {
		h.renew(s)
		next(p, h, s)
	}
}

// outlast keeps the lock until its first lease would have expired. A server may grant more than the TTL, so it also outlasts
// a lock that was abandoned at the same time.
func outlast(_ *probe, h *holder, s *clients.Session) {
	began := time.Now()
	for !h.lost && h.expired.sleep(s.Context(), h.ttl/4) {
		h.renew(s)
	}
	end := began.Add(max(h.ttl*6/5, time.Since(began)+h.expiryMargin()))
	for !h.lost && time.Now().Before(end) && s.Context().Err() == nil {
		h.renew(s)
		sleep.For(s.Context(), min(h.ttl/4, time.Until(end)))
	}
	h.finish(s)
}

// whenReplaced stays silent until the lock has passed to the second owner. That never happens if the adapter keeps its lock
// alive, so the owner gives up soon after an abandoned lock has expired.
func whenReplaced(next script) script {
	return func(p *probe, h *holder, s *clients.Session) {
		ctx := s.Context()
		if p.replaced.sleep(ctx, h.ttl) {
			select {
			case <-h.expired:
				p.replaced.sleep(ctx, h.expiryMargin())
			case <-p.replaced:
			case <-ctx.Done():
			}
		}
		if p.replaced.fired() {
			next(p, h, s)
		} else if ctx.Err() == nil {
			h.finish(s)
		}
	}
}

// releaseLate releases another owner's lock, and then tries to take it: that owner's Renew may not notice the loss.
func releaseLate(_ *probe, h *holder, s *clients.Session) {
	h.release(s)
	if s.Connected() {
		var attempt oplog.Step
		s.Sync(func(*rand.Rand) { attempt = h.attempt(h.name)[0] })
		s.Do(attempt, nil)
	}
}

// awaitFirst holds the lock while the first owner wakes up.
func awaitFirst(p *probe, h *holder, s *clients.Session) {
	close(p.replaced)
	<-p.left
	h.finish(s)
}

// releaseBeforeFirst lets the first owner wake up to a free lock.
func releaseBeforeFirst(p *probe, h *holder, s *clients.Session) {
	h.finish(s)
	close(p.replaced)
}
