package observe

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/fault"
)

// This file finds the sets of nodes that have to converge.

// A settled is a set of undisturbed nodes that reach each other, and no other observed node.
type settled struct {
	members      []int
	incarnations []int // of the members
	since        time.Time
}

// is reports whether two sets have had the same members over the same time.
func (s settled) is(other settled) bool {
	return s.since.Equal(other.since) && slices.Equal(s.members, other.members)
}

// A scene is what the settled sets depend on.
type scene struct {
	fault.Conditions       // by place
	places           []int // of the observed nodes
	nodes            []standing
}

// A standing describes a node of the whole cluster.
type standing struct {
	incarnation int
	isPresent   bool // it may send and receive
	isStarting  bool
	isMissed    bool // it is down or paused, and others may have been using it
}

// review brings the settled sets up to date.
func (o *Observer) review() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if slices.ContainsFunc(o.checks, (*check).converges) {
		o.sets = o.scene().update(o.sets, time.Now())
	}
}

func (o *Observer) scene() scene {
	s := scene{Conditions: o.Faults.Conditions(), places: o.Places}
	changing := o.Faults.Changing()
	for place, n := range o.Tenant.Nodes {
		p := PresenceOf(o.Tenant, n)
		isStarting := p.Err == errStarting || changing[place] || p.Err == poll.ErrPaused && s.Resuming[place]
		isJob := n.Program() != "" && !o.Faults.Nodes()[place].HasPorts // it is meant to exit
		s.nodes = append(s.nodes, standing{
			incarnation: p.Incarnation, isPresent: p.Err == nil || isStarting, isStarting: isStarting,
			isMissed: p.Err == poll.ErrPaused || p.Err == poll.ErrDown && n.State().HasStarted() && !isJob,
		})
	}
	return s
}

// update returns the sets that are settled now. Those that were so before keep their time.
func (s scene) update(before []settled, now time.Time) (sets []settled) {
	for _, members := range s.settledSets() {
		set := settled{members: members, since: now}
		for _, i := range members {
			set.incarnations = append(set.incarnations, s.nodes[s.places[i]].incarnation)
		}
		for _, old := range before {
			if slices.Equal(old.members, set.members) && slices.Equal(old.incarnations, set.incarnations) {
				set.since = old.since
			}
		}
		sets = append(sets, set)
	}
	return sets
}

// settledSets returns the members of each. There are none while a node that is not observed has a fault, since the others may
// converge through it, as through a database.
func (s scene) settledSets() (sets [][]int) {
	others := []int{fault.Client} // without that link, a member may seem silent
	for place, n := range s.nodes {
		switch {
		case slices.Contains(s.places, place):
		case n.isMissed || n.isStarting || s.Disturbed[place]:
			return nil
		default:
			others = append(others, place)
		}
	}
	for _, members := range s.components() {
		peers := slices.Clone(others)
		for _, i := range members {
			peers = append(peers, s.places[i])
		}
		if !slices.ContainsFunc(members, func(i int) bool { return s.isDisturbed(s.places[i], peers) }) {
			sets = append(sets, members)
		}
	}
	return sets
}

// components groups the observed nodes that are present, so that nothing passes between two groups in either direction.
func (s scene) components() (all [][]int) {
	isTaken := make([]bool, len(s.places))
	take := func(i int) bool {
		isFree := !isTaken[i] && s.nodes[s.places[i]].isPresent
		isTaken[i] = true
		return isFree
	}
	for first := range s.places {
		if !take(first) {
			continue
		}
		members := []int{first}
		for k := 0; k < len(members); k++ {
			for i := range s.places {
				if !isTaken[i] && !s.areApart(s.places[members[k]], s.places[i]) && take(i) {
					members = append(members, i)
				}
			}
		}
		slices.Sort(members)
		all = append(all, members)
	}
	return all
}

func (s scene) areApart(a, b int) bool {
	return s.Blocked[fault.Target{From: a, To: b}] && s.Blocked[fault.Target{From: b, To: a}]
}

// isDisturbed reports whether a node has a fault, or a link between it and one of some peers has.
func (s scene) isDisturbed(place int, peers []int) bool {
	return s.nodes[place].isStarting || s.Disturbed[place] || slices.ContainsFunc(peers, func(peer int) bool {
		return s.Impaired[fault.Target{From: place, To: peer}] || s.Impaired[fault.Target{From: peer, To: place}]
	})
}
