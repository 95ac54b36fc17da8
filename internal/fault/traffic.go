package fault

import "slices"

// A Traffic reports which nodes communicate with each other. It works with groups, since a node may switch to any other node of a
// group after a failover. Its answers change as nodes dial. It is safe for concurrent use.
type Traffic struct {
	nodes  []Node
	index  map[string]int
	groups map[string][]int  // by the name of a node: the indexes of its group; the client is alone in its own
	dialed func(Target) bool // nil if dials cannot be observed
}

// Nodes returns all nodes of the cluster.
func (in *Injector) Nodes() []Node { return in.cluster.Nodes }

// Traffic starts to record which node dials which, at some cost to each new connection.
func (in *Injector) Traffic() *Traffic {
	proxy, err := in.Proxy()
	if err != nil {
		return in.newTraffic(nil)
	}
	t := in.newTraffic(proxy.Meter().Survey())
	proxy.Identify()
	return t
}

func (in *Injector) newTraffic(dialed func(Target) bool) *Traffic {
	t := &Traffic{nodes: in.cluster.Nodes, index: in.topology().index, groups: map[string][]int{ClientName: {Client}}, dialed: dialed}
	members := make(map[string][]int)
	for i, n := range t.nodes {
		members[n.Group] = append(members[n.Group], i)
	}
	for _, n := range t.nodes {
		t.groups[n.Name] = members[n.Group]
	}
	return t
}

// dials reports whether a node in the group of from may have dialed a node in the group of to.
func (t *Traffic) dials(from, to string) bool {
	if t.dialed == nil {
		return true
	}
	servers := t.groups[to]
	return slices.ContainsFunc(t.groups[from], func(i int) bool {
		return slices.ContainsFunc(servers, func(j int) bool { return i != j && t.dialed(Target{i, j}) })
	})
}

func (t *Traffic) follows(node, other string) bool {
	return node != ClientName && other != ClientName && slices.Contains(t.nodes[t.index[node]].After, t.nodes[t.index[other]].Group)
}

// Carries reports whether the link between two nodes, or a node and ClientName, may be in use.
func (t *Traffic) Carries(a, b string) bool {
	return a != b && (t.follows(a, b) || t.follows(b, a) || t.dials(a, b) || t.dials(b, a))
}

// Dependencies returns the nodes that any of the given nodes starts after or may have dialed, outside its own group.
func (t *Traffic) Dependencies(of ...string) (names []string) {
	for _, n := range t.nodes {
		if slices.ContainsFunc(of, func(user string) bool {
			return t.nodes[t.index[user]].Group != n.Group && (t.follows(user, n.Name) || t.dials(user, n.Name))
		}) {
			names = append(names, n.Name)
		}
	}
	return names
}

// Needs returns the dependencies without which a node is allowed to fail. Groups that dial each other are peers and do not count,
// such as the old and the new members of one cluster.
func (t *Traffic) Needs(node string) []string {
	return slices.DeleteFunc(t.Dependencies(node), func(other string) bool {
		return !t.follows(node, other) && (t.follows(other, node) || t.dials(other, node))
	})
}
