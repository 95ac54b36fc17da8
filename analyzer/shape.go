package analyzer

import (
	"go/ast"
	"slices"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// A part gives upper bounds on the size and the ports of one group of nodes. A cluster without
// groups is a single part.
type part struct {
	group   string
	size    int  // an upper bound; 0 if the configuration decides
	fewer   bool // the group may have fewer than size nodes
	late    bool
	ports   []string
	anyPort bool // there may be other ports, from a program or from options that are not constant
}

func (p part) lacks(port string) bool { return !p.anyPort && !slices.Contains(p.ports, port) }

// shapeOf returns the parts of the cluster that a test has at a position in its body, or nil if
// nothing is known. As at run time, the cluster is defined by the plan together with the options of
// the Require call.
func (c *callsPass) shapeOf(test *function, plan requirement.Requirement, at ast.Node) []part {
	calls := c.callsInScope(test, at)
	hidden := c.opaque(test)
	groups := plan.Groups
	if groups == nil {
		groups = []requirement.Group{needs.GroupOf("", plan)}
	}
	var parts []part
	for _, g := range groups {
		p := part{group: g.Name, size: g.Nodes, fewer: g.Min != 0, late: g.Late, ports: slices.Clone(g.Ports)}
		p.anyPort = g.Program != "" || calls == nil || hidden && c.namesPorts()
		largest, sized := 0, calls != nil && !hidden
		for _, call := range calls {
			if call.Dynamic && !bounds(test.stated, call) {
				return nil
			}
			asked := needs.GroupOf("", call.Requirement)
			if g.Name != "" {
				asked, _ = needs.FindGroup(call.Requirement, g.Name)
			}
			p.ports = append(p.ports, asked.Ports...)
			p.anyPort = p.anyPort || call.Open || asked.Program != ""
			p.fewer = p.fewer || call.Dynamic || asked.Min != 0
			largest, sized = max(largest, asked.Nodes), sized && asked.Nodes != 0
		}
		if sized {
			p.size = largest
		}
		parts = append(parts, p)
	}
	return parts
}

// callsInScope returns the Require calls whose cluster a test may be using at a position in its
// body: all calls except those in subtests that are unrelated to that position.
func (c *callsPass) callsInScope(test *function, at ast.Node) []*reached {
	var elsewhere []ast.Node
	ast.Inspect(test.decl.Body, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && c.isSubtest(call) && !contains(call, at) && !contains(at, call) {
			elsewhere = append(elsewhere, call.Args[1])
		}
		return true
	})
	var calls []*reached
	for _, r := range test.reached {
		// If several paths lead to one call in a helper, only the first path was recorded.
		if r.next != nil || !slices.ContainsFunc(elsewhere, func(n ast.Node) bool { return contains(n, r.step) }) {
			calls = append(calls, r)
		}
	}
	return calls
}

func contains(outer, inner ast.Node) bool {
	return outer.Pos() <= inner.Pos() && inner.End() <= outer.End()
}

// isSubtest reports whether call is t.Run or b.Run.
func (c *callsPass) isSubtest(call *ast.CallExpr) bool {
	pkg, name := c.callee(call)
	return pkg == "testing" && (name == "T.Run" || name == "B.Run") && len(call.Args) == 2
}

// namesPorts reports whether the package has options that give nodes ports.
func (c *callsPass) namesPorts() bool {
	return slices.ContainsFunc(c.uses, func(u use) bool { return u.name == "Ports" || u.name == "Program" })
}
