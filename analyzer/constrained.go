package analyzer

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/requirement"
)

// checkConstrained reports the first test or node function behind a build constraint for which this build's
// generated files are out of date. The digest does not cover such functions, because it is the same in all builds.
func (b *bootstrapPass) checkConstrained() {
	stale := func(at analysis.Range, name, problem, constraint string) {
		b.report(vet.StaleBootstrap, at, nil, "stale bootstrap: %s (//go:build %s) %s: run distgen with the -tags and GOOS of this build", name, constraint, problem)
	}
	planned, registered := b.readGenerated()
	for _, fn := range b.funcs {
		name := fn.decl.Name.Name
		i := slices.IndexFunc(b.result.Tests, func(t vet.Test) bool { return t.Name == name })
		if fn.kind == 0 || i < 0 || fn.file.constraint == "" {
			continue
		}
		want := b.result.Tests[i]
		switch got, ok := planned[name]; {
		case !ok:
			stale(fn.decl.Name, name, "is not in it", fn.file.constraint)
			return
		case needs.Format(got.Requirement) != needs.Format(want.Requirement) || got.Faults != want.Faults || got.Disks != want.Disks:
			stale(fn.decl.Name, name, "has changed", fn.file.constraint)
			return
		}
		delete(planned, name)
	}
	if names := slices.Sorted(maps.Keys(planned)); len(names) > 0 {
		at := planned[names[0]].at
		stale(at, names[0], "no longer belongs in it", b.fileOf(at.Pos()).constraint)
		return
	}
	for _, f := range b.result.Functions {
		own, named := f.Object.Pkg() == b.pass.Pkg, b.fileOf(f.Pos)
		switch {
		case registered[functionKey(&f)] || named == nil || f.Constraint == "" && named.constraint == "":
		case !f.Called && (!own || len(f.TypeArgs) > 0): // distgen skips functions that it cannot name
		case !own && strings.HasSuffix(b.pass.Pkg.Name(), "_test"): // the package under test may register it
		default:
			stale(named.syntax.Name, f.Object.Name(), "is not in it", cmp.Or(f.Constraint, named.constraint))
			return
		}
	}
}

// A plannedTest is a test's entry in a generated file.
type plannedTest struct {
	requirement.Test
	at ast.Node
}

// readGenerated returns the tests that this build's generated files plan behind build constraints, by name, and all
// the functions that those files register, by key.
func (b *bootstrapPass) readGenerated() (planned map[string]plannedTest, registered map[string]bool) {
	planned, registered = make(map[string]plannedTest), make(map[string]bool)
	info, test := b.pass.TypesInfo, reflect.TypeFor[requirement.Test]()
	for _, f := range b.files {
		if !f.generated {
			continue
		}
		for n := range ast.Preorder(f.syntax) {
			switch n := n.(type) {
			case *ast.CompositeLit:
				if f.constraint != "" && types.TypeString(info.TypeOf(n), nil) == test.PkgPath()+"."+test.Name() {
					t := plannedTest{at: n}
					decodeLiteral(info, n, reflect.ValueOf(&t.Test).Elem())
					planned[t.Name] = t
				}
			case *ast.CallExpr:
				if len(n.Args) > 0 { // runtime.Func(name, f), or dist.RegisterFunc(f)
					if v, ok := b.exprValue(n.Args[len(n.Args)-1]); ok {
						registered[functionKey(&vet.Function{Object: v.obj, TypeArgs: v.typeArgs})] = true
					}
				}
			}
		}
	}
	return planned, registered
}

// decodeLiteral stores a literal of constants, slices and keyed structs in v, and skips everything else.
func decodeLiteral(info *types.Info, x ast.Expr, v reflect.Value) {
	if !v.CanSet() {
		return
	}
	if c := info.Types[x].Value; c != nil {
		if value := reflect.ValueOf(constant.Val(c)); value.IsValid() && value.CanConvert(v.Type()) {
			v.Set(value.Convert(v.Type()))
		}
	}
	lit, ok := x.(*ast.CompositeLit)
	if !ok {
		return
	}
	for i, e := range lit.Elts {
		if kv, ok := e.(*ast.KeyValueExpr); ok && v.Kind() == reflect.Struct {
			decodeLiteral(info, kv.Value, v.FieldByName(types.ExprString(kv.Key)))
		} else if v.Kind() == reflect.Slice {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			decodeLiteral(info, e, v.Index(i))
		}
	}
}
