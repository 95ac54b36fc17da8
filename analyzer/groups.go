package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/internal/text/spelling"
)

// isGroupByName reports whether fn is Cluster.Group, or Local.Group, which package dist re-exports
// from package runtime.
func isGroupByName(fn *types.Func) bool {
	return fn.Name() == "Group" && fn.Signature().Recv() != nil && isDistPath(strings.TrimSuffix(fn.Pkg().Path(), "/runtime"))
}

// checkGroups reports constant group names that are not defined by any test that reaches the call.
func (c *callsPass) checkGroups(planned []vet.Test) {
	for _, fn := range c.funcs {
		if fn.groups == nil {
			continue
		}
		tests, groups := c.groupsAt(fn, planned)
		if tests == nil {
			continue
		}
		for _, call := range fn.groups {
			arg := call.Args[len(call.Args)-1]
			if name, ok := stringOf(c.pass.TypesInfo.Types[arg].Value); ok && !slices.Contains(groups, name) {
				c.reportGroup(arg, name, tests, groups)
			}
		}
	}
}

func (c *callsPass) reportGroup(arg ast.Expr, name string, tests, groups []string) {
	who := tests[0] + " has no group"
	if len(tests) > 1 {
		who = "none of the tests that reach this call has a group"
	}
	what := "add group=" + name + " to the directive"
	var fixes []analysis.SuggestedFix
	if near := spelling.Nearest(name, groups); near != "" {
		what = "did you mean " + near + "?"
		if lit, ok := ast.Unparen(arg).(*ast.BasicLit); ok {
			fixes = replace("write "+near, lit, strconv.Quote(near))
		}
	} else if groups != nil {
		what = "there are " + strings.Join(groups, ", ")
	}
	c.report(vet.NoSuchGroup, arg, fixes, "%s %q; %s", who, name, what)
}

// groupsAt returns the tests that reach fn, and the names of all their groups. tests is nil if
// other tests may reach fn, or if the tests may have other groups.
func (c *callsPass) groupsAt(fn *function, planned []vet.Test) (tests, groups []string) {
	leading := c.leadingTo(func(other *function) bool { return other == fn })
	for _, from := range c.funcs {
		if !leading[from] {
			continue
		}
		name := from.decl.Name.Name
		if from.kind == 0 {
			if ast.IsExported(name) || isInit(from) || c.namedOutside[from.obj] || c.untraced[name] {
				return nil, nil
			}
			continue
		}
		i := slices.IndexFunc(planned, func(t vet.Test) bool { return t.Name == name })
		if i < 0 || !c.namesGroups(from) {
			return nil, nil
		}
		tests = append(tests, name)
		for _, g := range planned[i].Requirement.Groups {
			if !slices.Contains(groups, g.Name) {
				groups = append(groups, g.Name)
			}
		}
	}
	return tests, groups
}

// namesGroups reports whether it is known which groups a test has. A directive with a size
// names them all.
func (c *callsPass) namesGroups(test *function) bool {
	if test.stated != nil && nodesOf(test.stated.Requirement) > 0 {
		return true
	}
	return !c.opaque(test) && !slices.ContainsFunc(test.reached, func(r *reached) bool { return r.Open })
}
