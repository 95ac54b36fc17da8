package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/fault"
)

// isNetworkFault reports whether a test that names fn injects network faults:
// methods of package dist do, and functions of package nemesis.
func isNetworkFault(fn *types.Func) bool { return needsOf(fn)&fault.NeedNetwork != 0 }

// isDiskFault reports whether a test that names fn may take nodes' power, or have their disks
// fail.
func isDiskFault(fn *types.Func) bool { return needsOf(fn)&fault.NeedDisk != 0 }

// damagedDisk returns the name Disk in a call such as n.Disk().Files("db").FlipBits(1), which needs no
// disk of the node's own; otherwise nil.
func (p *planPass) damagedDisk(call *ast.CallExpr) *ast.Ident {
	for last := true; call != nil; last = false {
		method, ok := call.Fun.(*ast.SelectorExpr)
		if !ok || last && fault.NeedsOf("Disk."+method.Sel.Name)&fault.NeedDown == 0 {
			return nil
		}
		fn, ok := p.pass.TypesInfo.Uses[method.Sel].(*types.Func)
		if !ok || fn.Pkg() == nil || !isDistPath(fn.Pkg().Path()) {
			return nil
		}
		if isDiskFault(fn) {
			return method.Sel
		}
		call, _ = method.X.(*ast.CallExpr)
	}
	return nil
}

// needsOf finds a function of package nemesis, or a method of a cluster or a node, in the table of
// faults. They are listed rather than looked into: distgen loads no source of dist's own module.
func needsOf(fn *types.Func) fault.Need {
	if fn.Pkg() == nil {
		return 0
	}
	recv := fn.Signature().Recv()
	if path, ok := strings.CutSuffix(fn.Pkg().Path(), "/nemesis"); ok && isDistPath(path) && recv == nil {
		return fault.NeedsOf("nemesis." + fn.Name())
	}
	if isCrashes(fn) {
		return fault.NeedDisk
	}
	if exploreName(fn) == "Exchanges" {
		return fault.NeedNetwork
	}
	if exploreName(fn) == "Faults" { // whatever it draws, or a saved plan has
		return fault.NeedNetwork | fault.NeedDisk
	}
	if recv == nil || !isDistPath(fn.Pkg().Path()) || !isHeld(recv.Type()) {
		return 0
	}
	receiver := types.TypeString(recv.Type(), types.RelativeTo(fn.Pkg()))
	return fault.NeedsOf(strings.TrimPrefix(receiver, "*") + "." + fn.Name())
}

// isCrashes reports whether fn is explore.Crashes, which records a node's disk.
func isCrashes(fn *types.Func) bool { return exploreName(fn) == "Crashes" }

// parts reports whether fn gets to a network fault, whatever that depends on: a
// cluster is made ready for one before anybody knows.
func (p *planPass) parts(fn *function) bool {
	if p.parting == nil {
		p.parting = p.gettingTo(func(fn *function) bool { return fn.network }, new(networkFaults))
	}
	return p.parting[fn]
}

// spoils reports whether fn gets to a fault of a disk.
func (p *planPass) spoils(fn *function) bool {
	if p.spoiling == nil {
		p.spoiling = p.gettingTo(func(fn *function) bool { return fn.disk }, new(diskFaults))
	}
	return p.spoiling[fn]
}

// gettingTo returns the functions that get to one that is such, or of which another package says so
// by a fact.
func (p *planPass) gettingTo(is func(*function) bool, fact analysis.Fact) map[*function]bool {
	return p.leadingTo(func(fn *function) bool {
		return is(fn) || slices.ContainsFunc(fn.edges, func(e edge) bool {
			return e.callee != nil && e.callee.Pkg() != p.pass.Pkg && p.pass.ImportObjectFact(e.callee, fact)
		})
	})
}
