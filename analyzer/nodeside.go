package analyzer

import (
	"go/ast"
	"go/token"
	"slices"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// nodeFunctions returns the functions of this package that are given to
// dist.Call, Serve, dist.Register and the like, in source order.
func (c *callsPass) nodeFunctions() []*function {
	if c.nodeFuncs != nil {
		return c.nodeFuncs
	}
	c.nodeFuncs = []*function{}
	c.nodeArgs = make(map[token.Pos]bool)
	for i := range c.uses {
		arg := c.uses[i].nodeFunc()
		if arg == nil {
			continue
		}
		id := calledIdent(arg)
		obj := c.plainFunc(arg)
		if obj == nil {
			continue
		}
		c.nodeArgs[id.Pos()] = true
		if fn := c.byObj[obj.Origin()]; fn != nil && fn.decl.Body != nil && !slices.Contains(c.nodeFuncs, fn) {
			c.nodeFuncs = append(c.nodeFuncs, fn)
		}
	}
	return c.nodeFuncs
}

// nodeFunc returns what u gives to nodes to run; nil if it gives nothing.
func (u *use) nodeFunc() ast.Expr {
	switch {
	case u.registers():
		return u.call.Args[0]
	case u.calls():
		return u.call.Args[2]
	}
	return u.arg
}

// checkNodeFunctions checks what functions do that run on nodes.
func (c *callsPass) checkNodeFunctions() {
	for _, fn := range c.nodeFunctions() {
		for _, r := range fn.reached {
			c.reportOnce(vet.OutsideTest, r.step, "dist.Require in %s, which runs on nodes: a cluster belongs to a test, a benchmark or a fuzz target", fn.decl.Name.Name)
		}
		c.each(fn, nil, func(at *function, first *edge) {
			// What the program itself does is its own affair.
			if at != fn && !at.file.test || at.decl.Body == nil {
				return
			}
			c.checkTestingVar(fn, at, first)
		})
	}
}

// checkTestingVar reports a test that a function on a node gets at by way of a
// package variable: the node's own copy of it is nil, unless fn sets it.
func (c *callsPass) checkTestingVar(fn, at *function, first *edge) {
	a := c.access(at)
	for _, v := range a.vars {
		id := a.reads[v]
		if id == nil || !isTB(v.Type()) || c.access(fn).writes[v] != nil {
			continue
		}
		var pos analysis.Range = id
		by := ""
		if first != nil {
			pos, by = first, " (by way of "+at.decl.Name.Name+")"
		}
		c.reportOnce(vet.TestOnNode, pos, "%s runs on nodes, where there is no test in %s%s: use dist.T(ctx)", fn.decl.Name.Name, v.Name(), by)
	}
}
