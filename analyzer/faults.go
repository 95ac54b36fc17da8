package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/fault"
)

// isNetworkFault reports whether a test that references fn injects network faults. Such functions are methods of
// package dist and functions of package nemesis.
func isNetworkFault(fn *types.Func) bool { return needsOf(fn)&fault.NeedNetwork != 0 }

// isDiskFault reports whether a test that references fn may inject power failures or disk faults.
func isDiskFault(fn *types.Func) bool { return needsOf(fn)&fault.NeedDisk != 0 }

// isFault reports whether a test that references fn may inject a fault of any kind. Starting a late node counts as one, and so does a
// look at a node as a process, since only a simulation can tell embedded nodes apart.
func isFault(fn *types.Func) bool {
	path, ok := strings.CutSuffix(fn.Pkg().Path(), "/nemesis")
	return ok && isDistPath(path) || needsOf(fn) != 0 || fault.IsInjectedBy(heldMethod(fn)) || slices.Contains(looksAtProcess, heldMethod(fn))
}

var looksAtProcess = []string{"Node.Wait", "Node.Log", "Node.WaitLog", "Node.WatchLog", "Cluster.WaitLog", "Cluster.WatchLog", "Node.Goroutines"}

// needsEmbedding reports whether fn works only on embedded nodes.
func needsEmbedding(fn *types.Func) bool {
	isFunction := isDistPath(fn.Pkg().Path()) && fn.Signature().Recv() == nil
	return slices.Contains([]string{"Node.Embed", "Node.Run", "Cluster.Spare"}, heldMethod(fn)) || isFunction && (fn.Name() == "Embed" || fn.Name() == "Send")
}

// damagedDisk returns the identifier Disk in a call such as n.Disk().Files("db").FlipBits(1), which does not need a
// simulated disk. For other calls it returns nil.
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

// needsOf looks up a function of package nemesis, or a method of a cluster or a node, in the table of faults, and
// returns what it needs. The table is used because distgen does not load the source of dist's own module.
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
	if isServiceSweep(fn) {
		return fault.NeedNetwork
	}
	if exploreName(fn) == "Faults" { // a search or a saved plan may use any kind of fault
		return fault.NeedNetwork | fault.NeedDisk
	}
	if name := heldMethod(fn); name != "" {
		return fault.NeedsOf(name)
	}
	return 0
}

// heldMethod returns a name such as "Node.Kill" for a method of a cluster or a node, and otherwise "". fn may be nil.
func heldMethod(fn *types.Func) string {
	if fn == nil || fn.Signature().Recv() == nil || !isHeld(fn.Signature().Recv().Type()) {
		return ""
	}
	receiver := types.TypeString(fn.Signature().Recv().Type(), types.RelativeTo(fn.Pkg()))
	return strings.TrimPrefix(receiver, "*") + "." + fn.Name()
}

// isCrashes reports whether fn is explore.Crashes or explore.DiskErrors, which record a node's disk.
func isCrashes(fn *types.Func) bool { return sweepsDisk(exploreName(fn)) }

func sweepsDisk(name string) bool { return name == "Crashes" || name == "DiskErrors" }

// parts reports whether fn can reach a network fault, under any condition: a cluster must be prepared for network
// faults before the test runs.
func (p *planPass) parts(fn *function) bool {
	if p.parting == nil {
		p.parting = p.gettingTo(func(fn *function) bool { return fn.network }, new(networkFaults))
	}
	return p.parting[fn]
}

// spoils reports whether fn can reach a disk fault.
func (p *planPass) spoils(fn *function) bool {
	if p.spoiling == nil {
		p.spoiling = p.gettingTo(func(fn *function) bool { return fn.disk }, new(diskFaults))
	}
	return p.spoiling[fn]
}

// injecting returns the functions that can reach a fault of any kind.
func (p *planPass) injecting() map[*function]bool {
	if p.injectors == nil {
		p.injectors = p.gettingTo(func(fn *function) bool { return fn.injects || p.parts(fn) || p.spoils(fn) }, new(otherFaults))
	}
	return p.injectors
}

// gettingTo returns the functions that can reach a function that satisfies is, or a function of another package
// that has the given fact.
func (p *planPass) gettingTo(is func(*function) bool, fact analysis.Fact) map[*function]bool {
	return p.leadingTo(func(fn *function) bool {
		return is(fn) || slices.ContainsFunc(fn.edges, func(e edge) bool {
			return e.callee != nil && e.callee.Pkg() != p.pass.Pkg && p.pass.ImportObjectFact(e.callee, fact)
		})
	})
}
