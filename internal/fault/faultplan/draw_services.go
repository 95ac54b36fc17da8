package faultplan

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// This file has the episodes for services, whose bugs sit between a call and its reply, or at the end of a lease.

// services begins a trial with those episodes that the space has a use for.
func (d *drawer) services() {
	if d.Groups && d.chance(0.7) {
		d.episode((*drawer).brokenCalls)
	}
	if d.Replies && (d.harmless == nil || d.chance(0.7)) {
		d.episode((*drawer).lostReplies)
	}
	if d.Lease > 0 && d.chance(0.5) {
		took := d.took
		d.episode((*drawer).expiry)
		d.took = took // the other episodes are cheap beside it
	}
}

// brokenCalls leaves nodes in doubt whether their dependencies have done what they were asked.
func (d *drawer) brokenCalls() {
	for range 1 + d.IntN(3) {
		d.add(Step{
			Healed: true, After: d.ms(20, 80), For: d.ms(20, 120),
			Kind: d.kind(fault.Sever, fault.Reset), Nodes: []Target{Dependencies}, Peers: oneOf(d, d.anyNode(), []Target{All}),
		})
	}
}

// lostReplies does the same to the test's clients.
func (d *drawer) lostReplies() {
	for range 1 + d.IntN(3) {
		d.add(Step{
			Healed: true, After: d.ms(20, 80), For: d.ms(40, 200),
			Kind: fault.Sever, Nodes: oneOf(d, d.anyNode(), []Target{All}), Peers: []Target{Client},
		})
	}
}

// expiry takes nodes away until their leases have run out, and another node has had time to take over. Most
// often they are paused, and so go on where they were (Kleppmann, "How to do distributed locking", 2016).
func (d *drawer) expiry() {
	kind := d.kind(fault.Pause, fault.Pause, fault.Pause, fault.Pause, fault.Pause, fault.Cut, fault.Sever, fault.Kill)
	if kind == "" {
		kind = d.kind(slices.Concat(cutOffs, crashes)...)
	}
	length := Duration((d.Lease + d.Lease/10).Round(time.Millisecond)) + d.ms(300, 800)
	if d.role == "" && kind == fault.Pause { // any node may hold the lease; after this, the center is likely to
		rivals := slices.DeleteFunc(targets(d.group(string(d.center))), func(t Target) bool { return t == d.center })
		if len(rivals) > 0 {
			d.add(Step{Kind: kind, Nodes: rivals, For: length})
			if d.Lease > MaxLease/4 { // the trial has no time for another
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
