package faultplan

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// This file has the episodes for services, whose bugs sit between a call and its reply, or at the end of a lease.

// services begins a trial with the episodes of this file that apply to the space.
func (d *drawer) services() {
	if d.Groups {
		d.episode((*drawer).brokenCalls)
	}
	if d.Replies {
		d.episode((*drawer).lostReplies)
	}
	if d.Lease > 0 && d.flip() {
		took := d.took
		d.episode((*drawer).expiry)
		d.took = took // do not count its time: the other episodes are cheap in comparison
	}
}

// brokenCalls loses the replies of dependencies, so that nodes cannot know whether their requests took effect.
func (d *drawer) brokenCalls() {
	for range 1 + d.IntN(3) {
		d.add(Step{
			Healed: true, After: d.ms(20, 80), For: d.ms(20, 120),
			Kind: d.kind(fault.Sever, fault.Reset), Nodes: []Target{Dependencies}, Peers: oneOf(d, d.anyNode(), []Target{All}),
		})
	}
}

// lostReplies loses the replies to the test's clients, so that they cannot know whether their requests took effect.
func (d *drawer) lostReplies() {
	for range 1 + d.IntN(3) {
		d.add(Step{
			Healed: true, After: d.ms(20, 80), For: d.ms(40, 200),
			Kind: fault.Sever, Nodes: oneOf(d, d.anyNode(), []Target{All}), Peers: []Target{Client},
		})
	}
}

// HasExpiry reports whether some trials get an outage that outlasts the Lease.
func (s Space) HasExpiry() bool {
	return s.Lease > 0 && s.hasOutages()
}

// expiry makes nodes unavailable until their leases have expired, and another node has had time to take over. Most often they are
// paused, and so resume where they were (Kleppmann, "How to do distributed locking", 2016).
func (d *drawer) expiry() {
	kind := d.kind(fault.Pause, fault.Pause, fault.Pause, fault.Pause, fault.Pause, fault.Cut, fault.Sever, fault.Kill)
	if kind == "" {
		kind = d.kind(outageKinds...)
	}
	length := d.pastLease()
	d.hasExpiry = true
	if d.role == "" && kind == fault.Pause { // any node may hold the lease; after this step, the center probably does
		rivals := slices.DeleteFunc(targets(d.group(string(d.center))), func(t Target) bool { return t == d.center })
		if len(rivals) > 0 {
			d.add(Step{Kind: kind, Nodes: rivals, For: length})
			if d.Lease > LongestLease(d.Virtual)/4 { // the trial has no time for a second outage
				return
			}
		}
	}
	d.add(Step{Healed: true, Kind: kind, Nodes: d.holder(), For: length})
}

func targets(nodes []string) (all []Target) {
	for _, node := range nodes {
		all = append(all, Target(node))
	}
	return all
}

// LongestLease returns the limit of Space.Lease, in virtual or in real time.
func LongestLease(virtual bool) time.Duration {
	if virtual {
		return MaxVirtualLease
	}
	return MaxLease
}
