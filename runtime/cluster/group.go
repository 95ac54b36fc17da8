package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
	"github.com/distkit/dist/runtime/volume"
)

// A group is the nodes of one kind in a cluster.
type group struct {
	Group
	c        *cluster
	first    int                 // place of its first node in the cluster
	built    *program.Executable // nil for the test binary
	nodes    []*node
	barriers *barriers // of nodes of the test binary; groups do not wait for each other
	missing  int       // nodes that did not start the last time
}

// beginsAnew reports whether the group's nodes have fresh data because they start again.
func (g *Group) beginsAnew() bool {
	return g.Program == nil || !slices.Contains([]string{"none", "exec", "send"}, g.Program.Reset.Mode)
}

// populate makes the cluster's groups and nodes, of which none has started yet.
func (c *cluster) populate(built []*program.Executable, where place, spares []*spare) {
	var groups []*group
	var nodes []*node
	for i, part := range c.ask.Groups {
		g := &group{Group: part, c: c, first: len(nodes), built: built[i]}
		groups = append(groups, g)
		for index := range part.Nodes {
			name := NodeName(part.Name, index)
			n := &node{
				c: c, group: g, name: name, index: index, place: len(nodes), dir: filepath.Join(c.dir, name),
				problems: make(map[*Hold][]Problem),
			}
			if c.ask.Disks && where.disks == nil && (part.Program == nil || part.Program.Image == "") {
				n.disk = volume.New(n.dir)
				n.dir = n.disk.Dir()
			}
			g.nodes, nodes = append(g.nodes, n), append(nodes, n)
		}
	}
	c.mu.Lock()
	c.built, c.place, c.groups = built, where, groups
	c.mu.Unlock()
	defer func() { // others look at nodes when they are whole
		c.mu.Lock()
		c.nodes = nodes
		c.mu.Unlock()
	}()
	for _, g := range groups {
		if g.Program != nil {
			v := g.templates()
			for _, n := range g.nodes {
				n.run = newRunsProgram(n, v)
			}
			continue
		}
		g.barriers = newBarriers(g)
		for _, n := range g.nodes {
			b := &runsBinary{n: n}
			if g.Late { // the test learns the name now; c.dir is made only if somebody wants it
				n.log = c.dir + "." + n.name + ".log"
			}
			if len(spares) > 0 && !g.Late {
				b.next, spares = spares[0], spares[1:]
			}
			n.run = b
		}
	}
}

// start starts the group's nodes.
func (g *group) start(ctx context.Context) error {
	if g.Late {
		return nil
	}
	ctx, cancel := limit(ctx, g.Start)
	defer cancel()
	if g.Program != nil {
		return together(ctx, g.nodes, (*node).start)
	}
	// Some nodes of the test binary may be enough for the test.
	var mu sync.Mutex
	g.missing = 0
	start := func(n *node) error {
		err := n.start(ctx)
		if err != nil {
			mu.Lock()
			g.missing++
			mu.Unlock()
		}
		return err
	}
	if !slices.ContainsFunc(g.nodes, func(n *node) bool { return !n.run.(*runsBinary).isReady() }) {
		return inTurn(g.nodes, start)
	}
	return each(g.nodes, start)
}

// reset gives the group fresh data. Nodes that start again for that have been stopped.
func (g *group) reset(ctx context.Context) error {
	if g.beginsAnew() {
		return together(ctx, g.nodes, (*node).begin)
	}
	if g.Program.Reset.Mode == "none" {
		return nil
	}
	if err := together(ctx, g.nodes, (*node).restore); err != nil {
		return err
	}
	for _, n := range g.nodes { // one after the other: commands may concern all of the cluster
		r := n.run.(*runsProgram)
		if err := program.Reset(ctx, r.engine, r.spec()); err != nil {
			return err
		}
	}
	return nil
}

// An Incomplete is the error of a start in which only nodes of the test binary are missing:
// the others may be enough.
type Incomplete struct {
	Missing int
	Err     error
}

func (e *Incomplete) Error() string { return e.Err.Error() }
func (e *Incomplete) Unwrap() error { return e.Err }

// inOrder does something to all groups at the same time, but to each only when it is done to
// those that its program names in after. When it has failed on a program, the others need not
// go on.
func (c *cluster) inOrder(ctx context.Context, act func(*group, context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type turn struct {
		over chan struct{} // closed when err is set
		err  error
	}
	turns := make([]turn, len(c.groups))
	for i := range turns {
		turns[i].over = make(chan struct{})
	}
	var wg sync.WaitGroup
	start := wg.Go
	if len(c.groups) == 1 { // as most clusters
		start = func(f func()) { f() }
	}
	for i, g := range c.groups {
		t := &turns[i]
		start(func() {
			defer close(t.over)
			for _, before := range c.ask.before(i) {
				select {
				case <-turns[before].over:
					if turns[before].err != nil {
						t.err = context.Canceled // its own error is told
						return
					}
				case <-ctx.Done():
					t.err = ctx.Err()
					return
				}
			}
			if t.err = act(g, ctx); t.err != nil && g.Program != nil {
				cancel()
			}
		})
	}
	wg.Wait()
	errs := make([]error, len(turns))
	missing, onlyBinary := 0, true
	for i, t := range turns {
		errs[i] = t.err
		missing += c.groups[i].missing
		onlyBinary = onlyBinary && (t.err == nil || c.groups[i].Program == nil || errors.Is(t.err, context.Canceled))
	}
	err := engine.Fold(errs, func(i int) string { return c.groups[i].Name })
	if err != nil && onlyBinary && missing > 0 {
		return &Incomplete{missing, err}
	}
	return err
}

// before are the groups that have to be ready before another one starts, by its program's after.
// Those that the cluster does not have are passed over.
func (a *Ask) before(group int) (first []int) {
	if p := a.Groups[group].Program; p != nil {
		for _, name := range p.After {
			if i := slices.IndexFunc(a.Groups, func(g Group) bool { return g.Name == name }); i >= 0 && i != group {
				first = append(first, i)
			}
		}
	}
	return first
}

// checkOrder returns an error if groups wait for each other.
func (a *Ask) checkOrder() error {
	var way []int
	done := make([]bool, len(a.Groups))
	var visit func(i int) bool
	visit = func(i int) bool {
		if at := slices.Index(way, i); at >= 0 {
			way = append(way[at:], i)
			return true
		}
		if done[i] {
			return false
		}
		way = append(way, i)
		if slices.ContainsFunc(a.before(i), visit) {
			return true
		}
		way, done[i] = way[:len(way)-1], true
		return false
	}
	for i := range a.Groups {
		if visit(i) {
			var names []string
			for _, i := range way {
				names = append(names, a.Groups[i].Name)
			}
			return &engine.Error{Failure: diagnostics.Failure{
				Phase: diagnostics.PhaseConfig, Op: "start the groups in order", Code: diagnostics.ConfigInvalid,
				Err: fmt.Errorf("by the keys after of their programs, the groups wait for each other: %s", strings.Join(names, " after ")),
			}}
		}
	}
	return nil
}

// checkTemplates returns what is wrong with the templates of programs in this cluster. Which
// groups there are is not known before, and a wrong name is to be told before any node starts.
func (c *cluster) checkTemplates() error {
	for _, n := range c.nodes {
		if r, ok := n.run.(*runsProgram); ok {
			if err := r.own.Check(); err != nil {
				return err
			}
		}
	}
	return nil
}

// addrs are the addresses by which others reach a port of the group's nodes.
func (g *group) addrs(port string) []string {
	var all []string
	for _, n := range g.nodes {
		all = append(all, n.addr(port))
	}
	return all
}

// view is what templates see of the group.
func (g *group) view() config.GroupView {
	v := config.GroupView{Name: g.Name}
	for _, n := range g.nodes {
		one := config.NodeView{Name: n.name, Addr: make(map[string]string)}
		for _, port := range g.Ports {
			one.Addr[port] = n.addr(port)
		}
		v.Nodes = append(v.Nodes, one)
	}
	return v
}

// templates is what the templates of the group's program see, with the node left open.
func (g *group) templates() config.View {
	v := config.View{Cluster: g.c.id, Beside: g.c.ask.Dir, Nodes: g.view().Nodes}
	for i, n := range g.nodes {
		v.Nodes[i].Dir, v.Nodes[i].Listen = n.dir, make(map[string]string)
		for _, port := range g.Ports {
			v.Nodes[i].Listen[port] = n.listen(port)
		}
	}
	if g.Name != "" {
		for _, other := range g.c.groups {
			v.Groups = append(v.Groups, other.view())
		}
	}
	return v
}

// each does something to nodes at once, and makes one error of those of the
// nodes that it failed on.
func each(nodes []*node, act func(*node) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { errs[i] = act(n) })
	}
	wg.Wait()
	return engine.Fold(errs, func(i int) string { return nodes[i].name })
}

// inTurn is each for what takes less than to wake another thread.
func inTurn(nodes []*node, act func(*node) error) error {
	errs := make([]error, len(nodes))
	for i, n := range nodes {
		errs[i] = act(n)
	}
	return engine.Fold(errs, func(i int) string { return nodes[i].name })
}

// together is each for what only makes sense if it can be done to all nodes:
// when it has failed on one, the others need not go on.
func together(ctx context.Context, nodes []*node, act func(*node, context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return each(nodes, func(n *node) error {
		err := act(n, ctx)
		if err != nil {
			cancel()
		}
		return err
	})
}
