package check

import (
	"fmt"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
)

// leaseCoverage says which parts of a lease's life a history has shown.
type leaseCoverage struct {
	expiry      bool // a lock has passed on without a release
	renewal     bool // a hold has outlasted its first lease
	lateRelease bool // a hold has survived a release by a former owner, or the lock cannot have such owners
}

// cover adds what the holds of one lock show. They are in the order of their grants.
func (k *locks) cover(holds []*hold) {
	c, ttl := &k.covered, k.l.TTL
	for i, h := range holds {
		if k.isSkewed(h) {
			continue
		}
		c.renewal = c.renewal || h.confirmed > h.granted+ttl
		// An adapter that keeps its lock alive is never a former owner. During faults, a new leader may extend any lease.
		c.lateRelease = c.lateRelease || h.acquire.Final && h.silence > ttl*6/5
		if i+1 == len(holds) {
			break
		}
		next := holds[i+1]
		if h.end.Op == nil || h.end.Func == oplog.Abandon || h.end.Call > next.granted {
			c.expiry = c.expiry || next.granted >= h.promised
		}
		// Some libraries return an error for a late release. During faults, the request may never have arrived.
		if h.end.Op != nil && h.end.Func == oplog.Release && (h.end.Outcome == oplog.OK || h.end.Final) {
			last := grantedBefore(holds, h.end.Call) - 1
			c.lateRelease = c.lateRelease || last > i && holds[last].confirmed >= h.end.Return
		}
	}
}

// LockRelease is the subject of the item that says whether a released lock was acquired again.
const LockRelease = "release"

// evidenceItems returns what a history of locks has to show.
func (k *locks) evidenceItems() evidence.List {
	lease := func(subject string, met bool, missed string) evidence.Item {
		if len(k.l.Skews) > 0 {
			missed += " outside clock faults"
		}
		return evidence.Lease.Item(subject, met, evidence.Chance, fmt.Sprintf("%s (the TTL is %v)", missed, k.l.TTL))
	}
	list := evidence.List{
		evidence.Lease.Item(LockRelease, k.reacquired > 0, evidence.Chance, "no released lock was acquired again before its lease would have expired"),
		lease("expiry", k.covered.expiry, "no lock was left to expire"),
	}
	if k.l.Model == Revocable { // it may lose any hold, so nothing depends on the rest
		return list
	}
	return append(list,
		lease("renewal", k.covered.renewal, "no hold outlasted its first lease"),
		lease("late-release", k.covered.lateRelease, "no former owner released a lock that had passed to another"),
	)
}
