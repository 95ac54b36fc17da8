package fault

import "slices"

// A Traffic tells which nodes have to do with each other. It goes by groups, since a node may turn to any other of a
// group after a failover. Its answers change as nodes dial. It is safe for concurrent use.
type Traffic struct {
	nodes  []Node
	index  map[string]int
	groups map[string][]int  // by the name of a node: the indexes of its group; the client is alone in its own
	dialed func(Target) bool // nil if nobody can tell
}

// Nodes returns those of the whole cluster.
func (in *Injector) Nodes() []Node { return in.cluster.Nodes }

// Traffic begins to follow who dials whom, which makes each new connection slower.
func (in *Injector) Traffic() *Traffic {
	proxy, err := in.Proxy()
	if err != nil {
		return in.newTraffic(nil)
	}
	t := in.newTraffic(proxy.Survey())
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

// dials reports whether the group of one node may have dialed that of another.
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

// Dependencies returns the nodes that any of some others starts after or may have dialed, outside its own group.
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

// Needs returns those dependencies of a node that it need not be able to do without. Groups that dial each other
// are peers, such as the old and the new members of one cluster.
func (t *Traffic) Needs(node string) []string {
	return slices.DeleteFunc(t.Dependencies(node), func(other string) bool {
		return !t.follows(node, other) && (t.follows(other, node) || t.dials(other, node))
	})
}
