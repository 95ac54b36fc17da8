package lifecycle

import (
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/config"
)

// peers is the information that nodes get about the groups of their cluster. It is shared, since its size would
// otherwise be quadratic in the number of nodes, and replaced when a node moves.
type peers struct {
	cluster    string
	beside     string // the directory of distributed.toml
	views      []config.GroupView
	own        [][]config.NodeView // by group; includes the fields that only the group's own nodes see
	identities []nodeproto.GroupIdentity
}

// describePeers builds the peers from the addresses that the nodes have now.
func (c *Cluster) describePeers() {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &peers{cluster: c.ID, beside: c.Request.Dir}
	for _, g := range c.groups {
		view := config.GroupView{Name: g.Name}
		id := nodeproto.GroupIdentity{Group: g.Name, Size: g.Nodes, Addrs: make(map[string][]string)}
		var own []config.NodeView
		for _, n := range g.nodes {
			view.Nodes = append(view.Nodes, config.NodeView{Name: n.Name, Addr: n.Site.Addr()})
			own = append(own, config.NodeView{Name: n.Name, Addr: n.Site.Addr(), Listen: n.Site.Listen(), Dir: n.Dir})
			for _, port := range g.Ports {
				id.Addrs[port] = append(id.Addrs[port], n.Site.Addr()[port])
			}
		}
		p.views, p.own, p.identities = append(p.views, view), append(p.own, own), append(p.identities, id)
	}
	for i, g := range c.groups {
		for _, n := range g.nodes {
			url := p.url(i, n)
			if n.url.Store(&url); n.index == 0 {
				p.views[i].URL, p.identities[i].URL = url, url
			}
		}
	}
	c.peers.Store(p)
}

// url returns what clients connect to: the url of the node's program, or else its port "http". It returns "" if there is neither.
func (p *peers) url(group int, n *node) string {
	if program := n.Group.Program; program != nil && program.URL != "" {
		// The program's other templates may need the result. Its runner reports an error.
		if x, err := (&config.Program{URL: program.URL}).Expand(p.view(group, n)); err == nil {
			return x.URL
		}
	}
	if addr := n.Site.Addr()["http"]; addr != "" {
		return "http://" + addr
	}
	return ""
}

// view returns what the templates of a program's node see.
func (p *peers) view(group int, n *node) config.View {
	v := config.View{Cluster: p.cluster, Beside: p.beside, Nodes: p.own[group], Index: n.index}
	if n.Group.Name != "" {
		v.Groups = p.views
	}
	return v
}

// identity returns the identity that is sent to a node of the test binary.
func (p *peers) identity(group int, n *node, test string) nodeproto.Identity {
	id := nodeproto.Identity{
		Cluster: p.cluster, Name: n.Name, Index: n.index, Dir: n.Dir, Test: test, Listen: n.Site.Listen(),
		GroupIdentity: p.identities[group], Baseline: n.Request.IsReusable(), Shared: n.Request.TakesTurns(),
	}
	if n.Group.Name != "" {
		id.Groups = p.identities
	}
	return id
}
