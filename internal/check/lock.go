package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/text/plural"
)

// The models of locks: whether a holder can count on its TTL.
const (
	Leased    = "leased"
	Revocable = "revocable"
)

// The anomalies of locks.
const (
	twoHolders        = "two holders"
	overlappingLeases = "overlapping leases"
	reusedToken       = "reused token"
	tokenRegression   = "token regression"
	lostLease         = "lost lease"
	stuckLock         = "stuck lock"
)

// Lock checks locks that expire, by the rules of workload.Lock. Each operation must have one step.
//
// A hold does not last from Acquire to Release, since a holder may be paused beyond its lease. The rules use only
// the interval in which the holder must have held the lock. Delays can only shorten that interval.
func Lock(ctx context.Context, l *oplog.Log) Conclusion {
	if l.TTL <= 0 {
		return Conclusion{Reason: `the history does not say how long a lease lasts: add "ttl" to its header`}
	}
	k := &locks{l: l, found: make(findings)}
	keys := byKey(l)
	for _, steps := range keys {
		if ctx.Err() != nil {
			return stopped(ctx)
		}
		holds, err := k.holdsOf(steps)
		if err != nil {
			return Conclusion{Reason: err.Error()}
		}
		k.holds += len(holds)
		k.handovers += max(len(holds)-1, 0)
		k.checkExclusion(holds)
		k.checkTokens(holds)
		if l.Model != Revocable {
			k.checkLeases(holds)
		}
		k.checkFreed(steps)
		k.countReleases(steps)
		k.cover(holds)
	}

	return k.found.conclude(k.weigh(len(keys)), twoHolders, overlappingLeases, reusedToken, tokenRegression, lostLease, stuckLock)
}

// weigh returns the conclusion for a history without anomalies, depending on whether it has enough evidence. locks
// is the number of locks in the history.
func (k *locks) weigh(locks int) Conclusion {
	c := Conclusion{Excused: min(k.excused, k.holds), EvidenceItems: k.evidenceItems()} // a stuck hold may have been excused twice
	c.Checked = fmt.Sprintf("%s of %s, %d with tokens; %s, %s", plural.Of(k.holds, "hold"), plural.Of(locks, "lock"), k.tokens, plural.Of(k.renewals, "renewal"), plural.Of(k.refusals, "refusal"))
	if k.excused > 0 {
		c.Checked += fmt.Sprintf("; the expiry of %s is excused by clock faults", plural.Of(c.Excused, "hold"))
	}
	switch {
	case k.reacquired == 0 && (k.stillTaken >= 20 || k.finallyTaken):
		c.Reason = fmt.Sprintf("Release never freed a lock: all %d attempts on released locks were refused until those expired", k.stillTaken)
	case k.handovers == 0:
		c.Reason = nothing("no lock passed from one owner to another")
	case k.refusals == 0:
		c.Reason = "Acquire never returned false: it must do so if the lock is taken, instead of waiting or returning an error"
	case k.renewals == 0:
		c.Reason = "Renew never returned true, so no owner is known to have kept a lock"
	case k.undecided != "":
		c.Reason = k.undecided
	case k.finals == 0:
		c.Reason = "no final read succeeded, so a stuck lock would go undetected"
	default:
		c.Verdict = Valid
	}
	return c
}

// locks is the state of one check.
type locks struct {
	l         *oplog.Log
	found     findings
	undecided string // why some lock may or may not be stuck

	holds, tokens, renewals, refusals, handovers, finals, excused int

	covered                leaseCoverage
	reacquired, stillTaken int  // attempts that succeeded, and that were refused, between a release and the end of its lease
	finallyTaken           bool // such a refusal was for a hold of the final read, in which no rival or fault explains it
}

// A hold is one owner's view of a lock, from its successful Acquire on.
type hold struct {
	acquire access
	confirm access // the last successful Acquire or Renew
	lost    access // the first Renew that returned false; zero if none has
	end     access // its Release or Abandon; zero if there is none

	granted   time.Duration // the owner had acquired the lock by this time
	confirmed time.Duration // the owner still held the lock at this time or later
	promised  time.Duration // the owner can count on its lease until this time
	silence   time.Duration // the longest time without a request that the hold has survived
}

// holdsOf returns the holds of one lock in the order of their grants. steps are in the order of their calls.
func (k *locks) holdsOf(steps []access) (holds []*hold, _ error) {
	owners := make(map[oplog.Value]*hold) // the owners that have not released or abandoned the lock
	for _, a := range steps {
		h := owners[a.Value]
		switch {
		case a.Func == oplog.Release || a.Func == oplog.Abandon:
			if h != nil {
				h.end, h.promised = a, min(h.promised, a.Call)
				delete(owners, a.Value)
			}
		case a.Outcome != oplog.OK:
		case a.Func == oplog.AcquireMiss:
			k.refusals++
		case a.Func == oplog.Acquire && h == nil:
			h = &hold{acquire: a, granted: a.Return}
			h.extend(a, k.l.TTL)
			owners[a.Value], holds = h, append(holds, h)
		case a.Func == oplog.Acquire, h == nil, h.lost.Op != nil:
			return nil, fmt.Errorf("operation %d is out of turn: an owner acquires a lock once, and renews it until it loses or releases it", a.index+1)
		case a.Func == oplog.Renew:
			k.renewals++
			h.silence = max(h.silence, a.Call-h.confirm.Return)
			h.extend(a, k.l.TTL)
		default:
			h.lost = a
		}
	}
	slices.SortStableFunc(holds, func(a, b *hold) int { return cmp.Compare(a.granted, b.granted) })
	return holds, nil
}

// extend starts a new lease at the time of the call that obtained it. The margin for clock drift and rounding is
// the one that Redlock uses.
func (h *hold) extend(a access, ttl time.Duration) {
	h.confirm, h.confirmed, h.promised = a, a.Call, a.Call+ttl-ttl/100-2*time.Millisecond
}

// greatest returns, for each prefix of holds, the hold with the greatest measure.
func greatest[T cmp.Ordered](holds []*hold, measure func(*hold) T) []*hold {
	best := slices.Clone(holds)
	for i := 1; i < len(best); i++ {
		if measure(best[i-1]) >= measure(best[i]) {
			best[i] = best[i-1]
		}
	}
	return best
}

// grantedBefore returns how many of holds were granted before a time.
func grantedBefore(holds []*hold, t time.Duration) int {
	return sort.Search(len(holds), func(i int) bool { return holds[i].granted >= t })
}

// overlaps calls found for each hold b that overlaps an earlier hold a: each of the two ends after the other's grant.
func overlaps(holds []*hold, end func(*hold) time.Duration, found func(a, b *hold)) {
	longest := greatest(holds, end)
	for i, b := range holds {
		if n := grantedBefore(holds[:i], end(b)); n > 0 && end(longest[n-1]) > b.granted {
			found(longest[n-1], b)
		}
	}
}

// report adds an anomaly that two holds prove. Its summary begins with the lock.
func (k *locks) report(name string, a, b *hold, format string, args ...any) {
	k.found.add(name, func() oplog.Anomaly {
		summary := "lock " + k.l.Show(a.acquire.Key) + " " + fmt.Sprintf(format, args...)
		return inOrder(k.l, summary, a.acquire.index, a.confirm.index, b.acquire.index, b.confirm.index)
	})
}

func (k *locks) owner(h *hold) string { return "owner " + k.l.Show(h.acquire.Value) }

func (k *locks) checkExclusion(holds []*hold) {
	overlaps(holds, func(h *hold) time.Duration { return h.confirmed }, func(a, b *hold) {
		k.report(twoHolders, a, b, "was held by %s and %s at once: each was told that it held the lock after the other had got it", k.owner(a), k.owner(b))
	})
}

func (k *locks) checkTokens(holds []*hold) {
	token := func(h *hold) uint64 { return h.acquire.Position }
	if !slices.ContainsFunc(holds, func(h *hold) bool { return token(h) != 0 }) {
		return
	}
	holds = slices.Clone(holds)
	k.tokens += len(holds)
	highest := greatest(holds, token)
	for _, b := range holds {
		if n := grantedBefore(holds, b.confirmed); n > 0 && token(highest[n-1]) > token(b) {
			a := highest[n-1]
			k.report(tokenRegression, a, b, "was held with token %d after it had been granted with token %d", token(b), token(a))
		}
	}
	slices.SortStableFunc(holds, func(a, b *hold) int { return cmp.Compare(token(a), token(b)) })
	for i := 1; i < len(holds); i++ {
		if a, b := holds[i-1], holds[i]; token(a) == token(b) {
			k.report(reusedToken, a, b, "was granted to %s and to %s with the same token, %d", k.owner(a), k.owner(b), token(a))
		}
	}
}

// SkewAftermath is how long a server may go on using a time that it has read during a clock fault.
const SkewAftermath = 100 * time.Millisecond

func (k *locks) isSkewed(h *hold) bool {
	return slices.ContainsFunc(k.l.Skews, func(f oplog.Fault) bool { return f.From <= h.promised && h.acquire.Call <= f.To+SkewAftermath })
}

func (k *locks) checkLeases(all []*hold) {
	holds := slices.DeleteFunc(slices.Clone(all), k.isSkewed)
	k.excused += len(all) - len(holds)
	overlaps(holds, func(h *hold) time.Duration { return h.promised }, func(a, b *hold) {
		k.found.add(overlappingLeases, func() oplog.Anomaly {
			summary := fmt.Sprintf("lock %s was granted to %s while %s could count on it for another %v (the TTL is %v)",
				k.l.Show(a.acquire.Key), k.owner(b), k.owner(a), (a.promised - b.granted).Round(time.Microsecond), k.l.TTL)
			return inOrder(k.l, summary, a.acquire.index, a.confirm.index, b.acquire.index, b.confirm.index, lateRelease(all, a, b.granted))
		})
	})
	for _, h := range holds {
		if h.lost.Op != nil && h.lost.Return < h.promised {
			k.found.add(lostLease, func() oplog.Anomaly {
				summary := fmt.Sprintf("%s lost lock %s at most %v into a lease of %v", k.owner(h), k.l.Show(h.lost.Key), (h.lost.Return - h.confirmed).Round(time.Microsecond), k.l.TTL)
				return inOrder(k.l, summary, h.acquire.index, h.confirm.index, h.lost.index, lateRelease(all, h, h.lost.Return))
			})
		}
	}
}

// lateRelease returns the index of a Release that a former owner called between the grant of h and its loss, or -1. It is
// the likely cause of that loss.
func lateRelease(holds []*hold, h *hold, lost time.Duration) int {
	for _, former := range holds[:grantedBefore(holds, h.granted)] {
		if e := former.end; e.Op != nil && e.Func == oplog.Release && h.granted <= e.Call && e.Call < lost {
			return e.index
		}
	}
	return -1
}

// countReleases gathers the evidence that locks are freed. A single refusal proves nothing, since a rival may have
// the lock, or a part of its quorum.
func (k *locks) countReleases(steps []access) {
	var last hold
	released := never
	for _, a := range steps {
		switch {
		case a.Outcome != oplog.OK:
		case a.Func == oplog.Acquire:
			if released != never && a.Return < last.promised {
				k.reacquired++
			}
			last.extend(a, k.l.TTL)
			released = never
		case a.Func == oplog.Release && last.confirm.Op != nil && a.Value == last.confirm.Value:
			released = a.Return
		case a.Func == oplog.AcquireMiss && released < a.Call && a.Return < last.promised:
			k.stillTaken++
			k.finallyTaken = k.finallyTaken || last.confirm.Final
		}
	}
}

// checkFreed checks that the final read has acquired a lock, if it has tried, and that a lock which it has abandoned expires.
func (k *locks) checkFreed(steps []access) {
	first := slices.IndexFunc(steps, func(a access) bool { return a.Final && (a.Func == oplog.Acquire || a.Func == oplog.AcquireMiss) })
	if first < 0 {
		return
	}
	k.finals++
	// The lease may have restarted at the time of healing, or with any attempt that was not refused.
	leased, taker, refusal := steps[first].Call, -1, steps[first]
	var granted access // the last grant of the final read
	abandoned := false
	for _, a := range steps {
		switch {
		case a.Func == oplog.Acquire && a.Outcome == oplog.OK && a.Final:
			granted, abandoned, taker = a, false, a.index
		case a.Func == oplog.Abandon && granted.Op != nil && a.Value == granted.Value:
			leased, abandoned = max(leased, a.Return), true
		case (a.Func == oplog.Acquire || a.Func == oplog.Renew) && a.Outcome != oplog.Failed:
			leased, taker = max(leased, a.Return), a.index
		case a.Func == oplog.AcquireMiss:
			refusal = a
		}
	}
	switch name, wait := k.l.Show(refusal.Key), refusal.Call-leased; {
	case granted.Op != nil && !abandoned:
	case len(k.l.Skews) > 0: // even an earlier clock fault counts: a hybrid logical clock stands still after a step back
		k.excused++
	case waitedOut(k.l, wait-k.l.TTL):
		k.found.add(stuckLock, func() oplog.Anomaly {
			summary := fmt.Sprintf("lock %s was refused for %v after healing, although nobody renewed it (the TTL is %v)", name, wait.Round(time.Millisecond), k.l.TTL)
			return inOrder(k.l, summary, taker, steps[first].index, refusal.index)
		})
	case granted.Op == nil:
		k.undecided = fmt.Sprintf("lock %s was not acquired after healing, and not refused for long enough to be called stuck", name)
	}
}
