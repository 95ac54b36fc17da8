package analyzer

import (
	"go/ast"
	"go/types"
	"slices"

	"golang.org/x/tools/go/types/typeutil"
)

// knownPackages take a testing.TB, and do not start a search with it. The exception is explore.Run itself.
var knownPackages = []string{
	distPath, distPath + "/explore", distPath + "/history", distPath + "/nemesis", distPath + "/stub", distPath + "/workload",
	"github.com/stretchr/testify/assert", "github.com/stretchr/testify/require", "testing",
}

// maySearch reports whether a test may reach explore.Run. If in doubt, it returns true. It uses no facts, because a
// helper package that imports only explore may have none.
func (s *source) maySearch(test *function) bool {
	if !s.concernsDist() {
		return true // its calls have not been read
	}
	known := func(fn *types.Func) bool {
		if fn == nil || fn.Pkg() == nil || exploreName(fn) == "Run" {
			return false
		}
		if local := s.byObj[fn.Origin()]; local != nil {
			return local.file.constraint == "" || local.file == test.file // otherwise it may have a different body in another build
		}
		return slices.Contains(knownPackages, fn.Pkg().Path())
	}
	searching := s.leadingTo(func(fn *function) bool {
		return slices.ContainsFunc(fn.edges, func(e edge) bool {
			return e.callee != nil && !known(e.callee) && holdsTests(e.callee.Type(), s.pass.Pkg)
		})
	})
	follows := func(call *ast.CallExpr) bool {
		return known(typeutil.StaticCallee(s.pass.TypesInfo, call))
	}
	return searching[test] || s.opaqueBeyond(test, func(fn *function) bool { return s.losesTB(fn.decl.Body, follows) })
}
