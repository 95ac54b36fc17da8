package fault

import (
	"errors"
	"fmt"
	"slices"
)

// A Target is a directed link, by the indexes of its nodes in the cluster. A node itself is a Target whose From and To are equal.
type Target struct{ From, To int }

// The test can also be an end of a link: Client in a Target, ClientName in an Op. No node has that name, not even in a group
// "client": the names of nodes end in a number.
const (
	Client     = -1
	ClientName = "client"
)

// OfClient reports whether the test is at one end of the link.
func (t Target) OfClient() bool { return t.From == Client || t.To == Client }

// A reach is the set of targets that an op acts on.
type reach struct {
	targets []Target          // where the op is applied
	scope   func(Target) bool // where it ends other ops
}

// A topology resolves the names of a cluster's nodes.
type topology struct {
	names []string
	index map[string]int
}

func newTopology(names []string) *topology {
	t := &topology{names: names, index: make(map[string]int, len(names))}
	for i, name := range names {
		t.index[name] = i
	}
	t.index[ClientName] = Client
	return t
}

// resolve validates the nodes of an op, finds its targets, and normalizes the op in place.
func (t *topology) resolve(k *Kind, op *Op) (reach, error) {
	onLinks := k.Layer == Network && len(op.Peers) > 0 && op.Kind != Isolate && op.Kind != Partition
	for _, name := range slices.Concat(op.Nodes, op.Peers, slices.Concat(op.Sides...)) {
		if i, ok := t.index[name]; !ok || i == Client && !onLinks {
			return reach{}, fmt.Errorf("the cluster has no node %q: it has %s", name, list(t.names, ", "))
		}
	}
	if k.cover != nil {
		return k.cover(op, t)
	}
	return oneNode(op, t)
}

func (t *topology) indexes(names []string) []int {
	indexes := make([]int, len(names))
	for i, name := range names {
		indexes[i] = t.index[name]
	}
	return indexes
}

// among returns a function that reports whether both ends of a link are among the named nodes. An empty list stands for all
// nodes, and a list that names all nodes is set to nil. client says whether the client counts as one of the nodes.
func (t *topology) among(names *[]string, client bool) func(Target) bool {
	in := make([]bool, len(t.names))
	for _, i := range t.indexes(*names) {
		in[i] = true
	}
	if len(*names) == 0 || !slices.Contains(in, false) {
		*names = nil
		in = slices.Repeat([]bool{true}, len(in))
	}
	has := func(end int) bool { return end == Client && client || end != Client && in[end] }
	return func(l Target) bool { return has(l.From) && has(l.To) }
}

func oneNode(op *Op, t *topology) (reach, error) {
	if len(op.Nodes) != 1 {
		return reach{}, fmt.Errorf("this takes one node, not %d", len(op.Nodes))
	}
	node := Target{t.index[op.Nodes[0]], t.index[op.Nodes[0]]}
	return reach{[]Target{node}, func(other Target) bool { return other == node }}, nil
}

// links returns the links from the op's Nodes to its Peers. A node may be in both lists, but has no link to itself.
func links(op *Op, t *topology) (reach, error) {
	if len(op.Nodes) == 0 || len(op.Peers) == 0 {
		return reach{}, ErrEmptyLink
	}
	has := make(map[Target]bool)
	r := reach{scope: func(l Target) bool { return has[l] }}
	add := func(l Target) {
		if l.From != l.To && !has[l] {
			has[l] = true
			r.targets = append(r.targets, l)
		}
	}
	peers := t.indexes(op.Peers)
	for _, from := range t.indexes(op.Nodes) {
		for _, to := range peers {
			add(Target{from, to})
			if op.Both {
				add(Target{to, from})
			}
		}
	}
	if len(r.targets) == 0 {
		return reach{}, errors.New("a node has no link to itself")
	}
	op.Nodes, op.Peers = without(op.Nodes, op.Peers), without(op.Peers, op.Nodes)
	return r, nil
}

// without returns end without the node that is the only member of other, if there is such a node.
func without(end, other []string) []string {
	return slices.DeleteFunc(slices.Clone(end), func(name string) bool { return len(other) == 1 && name == other[0] })
}

// ErrEmptyLink is the error of a link op without senders or without receivers.
var ErrEmptyLink = errors.New("there are no nodes at one end of the link")

func linksOrGroup(op *Op, t *topology) (reach, error) {
	if len(op.Peers) > 0 {
		return links(op, t)
	}
	return reach{scope: t.among(&op.Nodes, true)}, nil
}

func aroundNode(op *Op, t *topology) (reach, error) {
	if _, err := oneNode(op, t); err != nil {
		return reach{}, err
	}
	return t.across([][]string{op.Nodes}, t.among(&op.Peers, false))
}

// betweenSides returns the links between the sides of a partition. It adds the nodes that are on no side to the op, as one more
// side.
func betweenSides(op *Op, t *topology) (reach, error) {
	r, err := t.across(op.Sides, t.among(&op.Nodes, false))
	if err != nil {
		return r, err
	}
	named := slices.Concat(op.Sides...)
	var rest []string
	for i, name := range t.names {
		if r.scope(Target{i, i}) && !slices.Contains(named, name) {
			rest = append(rest, name)
		}
	}
	if rest != nil {
		op.Sides = append(slices.Clip(op.Sides), rest)
	}
	return r, nil
}

func (t *topology) across(sides [][]string, scope func(Target) bool) (reach, error) {
	var groups [][]int
	for _, side := range sides {
		groups = append(groups, t.indexes(side))
	}
	targets, err := Across(len(t.names), groups, func(i int) string { return t.names[i] })
	if err != nil {
		return reach{}, err
	}
	targets = slices.DeleteFunc(targets, func(l Target) bool { return !scope(l) })
	if len(targets) == 0 {
		return reach{}, errors.New("all nodes are on one side: nothing is partitioned")
	}
	return reach{targets, scope}, nil
}

// Across returns the links between groups of n nodes, in both directions. Nodes that are in no group form one more group. Errors
// use name to refer to nodes.
func Across(n int, groups [][]int, name func(node int) string) ([]Target, error) {
	const none = -1
	of := make([]int, n)
	for i := range of {
		of[i] = none
	}
	for g, group := range groups {
		if len(group) == 0 {
			return nil, fmt.Errorf("group %d is empty", g+1)
		}
		for _, i := range group {
			if i < 0 || i >= n {
				return nil, fmt.Errorf("there is no node with index %d in a cluster of %d", i, n)
			}
			if of[i] != none {
				return nil, fmt.Errorf("%s is in two groups, or twice in one", name(i))
			}
			of[i] = g
		}
	}
	var pairs []Target
	for from := range n {
		for to := range n {
			if of[from] != of[to] {
				pairs = append(pairs, Target{from, to})
			}
		}
	}
	if pairs == nil {
		return nil, errors.New("all nodes are in one group: nothing is partitioned")
	}
	return pairs, nil
}
