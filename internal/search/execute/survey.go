package execute

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/infra"
)

// This file finds out what steps can do on a cluster. It injects nothing.

// clientsTimeout is how long clients that have just been started get to complete an operation.
const clientsTimeout = 100 * time.Millisecond

// AwaitClients gives clients a moment to show that they exist, before a Survey.
func (x *Executor) AwaitClients() { x.poll(clientsTimeout, fastPoll, x.hasClients) }

func (x *Executor) hasClients() bool {
	operations, _ := x.Clients.Counts()
	return operations > 0
}

// Survey returns the space of steps for the test's actions and the given kinds of fault. refused says why each kind that the
// space lacks cannot be injected.
func (x *Executor) Survey(kinds []string) (s faultplan.Space, refused map[string]error) {
	s = faultplan.Space{Cluster: x.cluster, Kinds: make(map[string][]string), Actions: slices.Sorted(maps.Keys(x.Actions)), Clients: x.hasClients()}
	s.Groups, s.Lease, s.Settle, s.Virtual = x.grouped, x.Lease, x.Settle, x.Virtual
	if x.Replies {
		_, err := x.probe(faultplan.Step{Kind: fault.Sever, Peers: []faultplan.Target{faultplan.Client}})
		s.Replies = err == nil
	}
	if s.Actions != nil {
		s.Kinds[fault.Action] = x.Targets
	}
	if slices.Contains(kinds, fault.Failpoint) {
		s.Failpoints = x.inventory().Failpoints
	}
	refused = make(map[string]error)
	for _, kind := range kinds {
		able, err := x.probe(faultplan.Step{Kind: kind, Args: faultplan.Example(kind, s.Failpoints)})
		switch {
		case kind == fault.Failpoint && s.Failpoints == nil:
			refused[kind] = errors.New("no node has failpoints: add failpoints = true to the program's section")
		case err != nil:
			refused[kind] = err
		case faultplan.Harms(kind) && !slices.ContainsFunc(able, func(n string) bool { return x.cluster.Minority(n) > 0 }):
			refused[kind] = errors.New("only a minority of nodes may lose data, which needs a group of at least three")
		default:
			s.Kinds[kind] = able
		}
	}
	return s, refused
}

// Admit returns an error if a step of a saved plan cannot be executed.
func (x *Executor) Admit(s faultplan.Step) error {
	if err := cmp.Or(s.Validate(), x.cluster.Fits(s)); err != nil {
		return err
	}
	if s.Reorder {
		if _, err := x.probe(faultplan.Step{Kind: fault.DiskReorder}); err != nil {
			return err
		}
	}
	able, err := x.probe(s)
	if err != nil {
		return err
	}
	x.able[s.Kind] = slices.Compact(slices.Sorted(slices.Values(append(able, x.able[s.Kind]...))))
	for _, target := range s.Nodes {
		if node := string(target); x.members[node] != nil && !slices.Contains(x.able[s.Kind], node) {
			return x.check(s, node)
		}
	}
	return nil
}

// probe returns the nodes on which a step's fault works, sorted by name, or an error if there is none, or if the machine is in trouble.
func (x *Executor) probe(s faultplan.Step) (able []string, err error) {
	for _, node := range x.Targets {
		if refused := x.check(s, node); refused == nil {
			able = append(able, node)
		} else if infra.IsMarked(refused) {
			return nil, refused
		} else if err == nil {
			err = refused
		}
	}
	if able == nil {
		return nil, err
	}
	slices.Sort(able)
	return able, nil
}

// ErrNoLinks refuses a network fault between the nodes of a cluster that has only one.
var ErrNoLinks = errors.New("a single node has no links")

// check returns an error if a step's fault does not work on a node.
func (x *Executor) check(s faultplan.Step, node string) error {
	peers := x.Targets
	switch {
	case s.Kind == fault.Action && x.Actions[s.Action] == nil:
		return fmt.Errorf("the test passes no explore.Action(%q, …) to Faults", s.Action)
	case s.Kind == fault.Action, s.Kind == faultplan.Wait:
		return nil
	case s.LosesReplies():
		peers = []string{fault.ClientName}
	case (faultplan.OnLinks(s.Kind) || s.IsOnMessages()) && x.grouped:
		peers = x.allNodes()
	case fault.Lookup(s.Kind).Layer == fault.Network && len(x.Targets) < 2:
		return ErrNoLinks
	}
	return x.Lenient.Check(x.lasting, x.ops(s, []string{node}, peers)[0])
}

// allNodes returns the names of the targets, and of the cluster's other nodes.
func (x *Executor) allNodes() (names []string) {
	for _, n := range x.Lenient.Nodes() {
		names = append(names, n.Name)
	}
	return names
}

// inventory returns the file patterns and the failpoints of the targets.
func (x *Executor) inventory() (all fault.Inventory) {
	all.Files = make(map[string]int64)
	for _, node := range x.Targets {
		own := x.Lenient.Inventory(x.lasting, node)
		for path, size := range own.Files {
			all.Files[point.Pattern(path)] += size
		}
		all.Failpoints = append(all.Failpoints, own.Failpoints...)
	}
	all.Failpoints = slices.Compact(slices.Sorted(slices.Values(all.Failpoints)))
	return all
}
