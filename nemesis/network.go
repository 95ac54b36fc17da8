package nemesis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/internal/text/plural"
)

// The network faults need what those of dist.Cluster and dist.Link need: nodes that talk over
// named ports. They overlap with each other and with the test's own, and each is undone alone.

// Halves splits the nodes at random into two halves that do not reach each
// other. With an odd number of nodes, one half has the majority.
func Halves() Fault {
	return halves("part", func(a, b []string) fault.Op {
		return fault.Op{Kind: fault.Partition, Nodes: slices.Concat(a, b), Sides: [][]string{a, b}}
	})
}

// SeverHalves is [Halves], but what the halves send each other is lost, and their connections are
// reset when the fault is undone. See [dist.Link.Sever].
func SeverHalves() Fault {
	return halves("sever", func(a, b []string) fault.Op { return fault.Op{Kind: fault.Sever, Nodes: a, Peers: b, Both: true} })
}

func halves(verb string, op func(a, b []string) fault.Op) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		order, err := s.shuffle("halves", 2)
		if err != nil {
			return Strike{}, err
		}
		s.gather(order, 0)
		a, b := s.nodes(order[:len(order)/2]), s.nodes(order[len(order)/2:])
		return s.overlay(fmt.Sprintf("%s %s from %s", verb, names(a), names(b)), s.Cluster, op(nodeset.Names(a), nodeset.Names(b))), nil
	})
}

// Isolate cuts nodes off from all others, and from each other.
func Isolate(v Victims) Fault {
	return around("isolate", "isolate %s", v, func(targets, all []string) fault.Op {
		return fault.Op{Kind: fault.Partition, Nodes: all, Sides: slices.Collect(slices.Chunk(targets, 1))}
	})
}

// Sever is [Isolate], but what the nodes send and are sent is lost, and their connections are reset
// when the fault is undone. See [dist.Link.Sever].
func Sever(v Victims) Fault {
	return around("sever", "sever %s", v, bothWays(fault.Sever, fault.Args{}))
}

// CutOutbound is a one-way partition: the nodes hear all others, and nobody hears them. New
// connections need both directions, and wait. See [dist.Link.Cut].
func CutOutbound(v Victims) Fault {
	return around("cut outbound", "cut the links from %s", v, func(targets, all []string) fault.Op {
		return fault.Op{Kind: fault.Cut, Nodes: targets, Peers: all}
	})
}

// CutInbound is the reverse of [CutOutbound]: all others hear the nodes, and they hear nobody.
func CutInbound(v Victims) Fault {
	return around("cut inbound", "cut the links to %s", v, func(targets, all []string) fault.Op {
		return fault.Op{Kind: fault.Cut, Nodes: all, Peers: targets}
	})
}

// Bridge splits the nodes at random into two halves that do not reach each
// other, and one node that both halves reach. It needs three nodes.
func Bridge() Fault {
	return builtin(func(s *Scene) (Strike, error) {
		order, err := s.shuffle("bridge", 3)
		if err != nil {
			return Strike{}, err
		}
		s.gather(order, 1)
		a, b := s.nodes(order[1:1+len(order)/2]), s.nodes(order[1+len(order)/2:])
		return s.cut(fmt.Sprintf("part %s from %s, but for the bridge %s", names(a), names(b), names(s.nodes(order[:1]))), bridge(order)), nil
	})
}

// Ring arranges the nodes at random in a ring, in which each node reaches only
// its neighbours. Each node reaches a majority, itself included, and no two nodes
// reach the same majority. Ring needs four nodes.
func Ring() Fault {
	return builtin(func(s *Scene) (Strike, error) {
		order, err := s.shuffle("ring", 4)
		if err != nil {
			return Strike{}, err
		}
		s.gather(order, 0)
		return s.cut("ring of "+names(ordered(s.members(), order)), ring(order)), nil
	})
}

// Lossy loses a part of the packets that nodes send and receive, as
// [dist.Link.Loss] does: 0.3 is 30 %.
func Lossy(fraction float64, v Victims) Fault {
	return around("lossy", fmt.Sprintf("lose %.4g %% of the packets of %%s", 100*fraction), v, bothWays(fault.Loss, fault.Args{Fraction: fraction}))
}

// Slow delays what nodes send and receive: by delay, and by a random time of up
// to jitter on top.
func Slow(delay, jitter time.Duration, v Victims) Fault {
	return around("slow", fmt.Sprintf("delay %%s by %v to %v", delay, delay+jitter), v, bothWays(fault.Delay, fault.Args{Delay: delay, Jitter: jitter}))
}

func bothWays(kind string, args fault.Args) func(targets, all []string) fault.Op {
	return func(targets, all []string) fault.Op {
		return fault.Op{Kind: kind, Nodes: targets, Peers: all, Both: true, Args: args}
	}
}

// around returns a fault of the links of some nodes. Their names replace the %s in name.
func around(what, name string, v Victims, op func(targets, all []string) fault.Op) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		if _, err := s.shuffle(what, 2); err != nil { // released seeds draw an order here
			return Strike{}, err
		}
		return s.links(what, name, v, nodeset.Names(s.Cluster.Nodes()), op)
	})
}

// links plans a fault of the links between the nodes that v chooses and some peers.
func (s *Scene) links(what, name string, v Victims, peers []string, op func(targets, peers []string) fault.Op) (Strike, error) {
	nodes, err := s.choose(v)
	if err != nil {
		return Strike{}, fmt.Errorf("%s: %w", what, err)
	}
	if s.dryRun && len(nodes) == 0 {
		nodes = s.Cluster.Nodes()[:1] // all links are alike
	}
	var ops []fault.Op
	if len(nodes) > 0 {
		ops = append(ops, op(nodeset.Names(nodes), peers))
	}
	return s.overlay(strings.Replace(name, "%s", cmp.Or(names(nodes), "nobody"), 1), s.Cluster, ops...), nil
}

// shuffle returns the indexes of the members in a random order.
func (s *Scene) shuffle(what string, least int) ([]int, error) {
	if size := s.Cluster.Size(); size < least {
		return nil, misuse.Errorf("%s: this fault needs %d nodes, the cluster has %d", what, least, size)
	}
	if started := len(s.members()); started < least {
		return nil, misuse.Errorf("%s: this fault needs %d nodes, and only %s been started: start late nodes first, with Node.Restart", what, least, plural.Either(started, "has", "have"))
	}
	// Of all nodes: released seeds draw as much.
	return slices.DeleteFunc(s.Rand.Perm(s.Cluster.Size()), func(i int) bool { return i >= len(s.members()) }), nil
}

// nodes returns the nodes with these indexes, sorted by index.
func (s *Scene) nodes(indexes []int) []*dist.Node {
	return ordered(s.members(), slices.Sorted(slices.Values(indexes)))
}

func ordered(all []*dist.Node, indexes []int) (nodes []*dist.Node) {
	for _, i := range indexes {
		nodes = append(nodes, all[i])
	}
	return nodes
}

func names(nodes []*dist.Node) string { return strings.Join(nodeset.Names(nodes), ", ") }

// A pair is two nodes, by index.
type pair [2]int

// cut returns the strike that cuts links in both directions.
func (s *Scene) cut(name string, pairs []pair) Strike {
	var ops []fault.Op
	for i, p := range pairs {
		if i == 0 || p[0] != pairs[i-1][0] {
			ops = append(ops, fault.Op{Kind: fault.Cut, Nodes: []string{s.members()[p[0]].Name()}, Both: true})
		}
		op := &ops[len(ops)-1]
		op.Peers = append(op.Peers, s.members()[p[1]].Name())
	}
	return s.overlay(name, s.Cluster, ops...)
}

// bridge returns the pairs to cut so that the first node of order is the bridge
// between two halves of the others.
func bridge(order []int) (pairs []pair) {
	half := 1 + len(order)/2
	for _, a := range order[1:half] {
		for _, b := range order[half:] {
			pairs = append(pairs, pair{a, b})
		}
	}
	return pairs
}

// ring returns the pairs to cut so that order is a ring.
func ring(order []int) (pairs []pair) {
	n := len(order)
	reach := (n/2 + 1) / 2 // neighbours on each side: a majority with the node itself
	for i := range n {
		for j := i + 1; j < n; j++ {
			if min(j-i, n-(j-i)) > reach {
				pairs = append(pairs, pair{order[i], order[j]})
			}
		}
	}
	return pairs
}
