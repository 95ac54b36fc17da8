package generator

import (
	"bytes"
	"cmp"
	"fmt"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"time"

	"github.com/dave/jennifer/jen"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// The packages that bootstraps import.
const (
	runtimePath     = distPath + "/runtime"
	requirementPath = distPath + "/requirement"
	diskPath        = distPath + "/disk"
	explorePath     = distPath + "/explore"
)

// A rendering is one bootstrap as it should be.
type rendering struct {
	name    string // base name
	content []byte
}

// A bootstrapPlan is what the bootstraps of one package say.
type bootstrapPlan struct {
	plan      requirement.Plan // without its tests
	tests     []plannedTest
	functions []nodeFunction
	testMain  bool // one of them holds the TestMain of the binary
	external  bool // the package is p_test
	name      string
	path      string            // import path, with _test for p_test
	importer  string            // the path of p, by which internal packages decide who may import them
	elseMain  token.Position    // of a TestMain in files of other builds
	notMain   token.Position    // of a declaration of the name TestMain, which a generated one would collide with
	declared  map[string]bool   // package-level identifiers, which an import must not hide
	imports   map[string]string // names of the packages that functions come from, by path
}

// A plannedTest is one line of the plan.
type plannedTest struct {
	requirement.Test
	guard guard
}

// A nodeFunction is one line of the table.
type nodeFunction struct {
	object   *types.Func
	typeArgs []types.Type
	guard    guard
}

// wireName is what both sides of a call know the function by. All instances of
// a generic function share one symbol name, so their type arguments count.
func (f *nodeFunction) wireName() string {
	name := f.object.Pkg().Path() + "." + f.object.Name()
	if len(f.typeArgs) > 0 {
		args := make([]string, len(f.typeArgs))
		for i, t := range f.typeArgs {
			args[i] = types.TypeString(t, nil)
		}
		name += "[" + strings.Join(args, ",") + "]"
	}
	return name
}

// render returns the bootstraps of one package: the main one, and one for each
// constraint that tests or functions are declared behind: without the tag,
// nobody knows of them, and what is written must not depend on who writes it.
func (p *bootstrapPlan) render() ([]rendering, error) {
	byGuard := map[string][]nodeFunction{"": nil}
	tests := make(map[string][]requirement.Test)
	guards := map[string]guard{"": {}}
	for _, t := range p.tests {
		k := t.guard.key()
		tests[k] = append(tests[k], t.Test)
		guards[k] = t.guard
	}
	for _, f := range p.functions {
		k := f.guard.key()
		byGuard[k] = append(byGuard[k], f)
		guards[k] = f.guard
	}
	var out []rendering
	for k, g := range guards {
		r, err := p.renderFile(g, tests[k], byGuard[k])
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b rendering) int { return strings.Compare(a.name, b.name) })
	return out, nil
}

// renderFile renders the bootstrap behind g.
func (p *bootstrapPlan) renderFile(g guard, tests []requirement.Test, functions []nodeFunction) (rendering, error) {
	main := g.expr == nil
	f := jen.NewFilePathName(p.path, p.name)
	f.HeaderComment(g.buildLine() + "\n")
	f.HeaderComment(headerLine)
	p.nameImports(f)
	if slices.ContainsFunc(tests, func(t requirement.Test) bool { return t.Disks }) {
		f.Anon(diskPath) // only here: every node is this binary run again, and pays for what is in it
	}
	if slices.ContainsFunc(tests, func(t requirement.Test) bool { return t.Simulated || needs.Embeds(t.Requirement) }) {
		f.Anon(explorePath) // likewise; it has the simulator, which a fault that distgen cannot see needs too
	}

	var statements []jen.Code
	if main || len(tests) > 0 {
		plan := p.plan
		plan.Tests = tests
		if !main {
			plan.Digest = "" // it is for what every build has
		}
		statements = append(statements, jen.Qual(runtimePath, "Load").Call(planLiteral(&plan)))
	}
	slices.SortFunc(functions, func(a, b nodeFunction) int { return cmp.Compare(a.wireName(), b.wireName()) })
	for i := range functions {
		fn := &functions[i]
		statements = append(statements, p.registration(fn).Comment("// undefined? run: go generate"))
	}
	f.Func().Id("init").Params().Block(statements...)

	if main && p.testMain {
		f.Line()
		f.Comment("// TestMain runs the tests, or runs this process as a node: each node is a copy of")
		f.Comment("// this test binary. Code before dist.Main would therefore also run on every node.")
		f.Func().Id("TestMain").Params(jen.Id("m").Op("*").Qual("testing", "M")).Block(
			jen.Qual("os", "Exit").Call(jen.Qual(distPath, "Main").Call(jen.Id("m"))))
	}

	var buf bytes.Buffer
	if err := f.Render(&buf); err != nil {
		return rendering{}, fmt.Errorf("render %s: %w", g.fileName(p.external), err)
	}
	return rendering{g.fileName(p.external), []byte(groupImports(buf.String()))}, nil
}

// groupImports moves the standard library to the top of the sorted import block, into a group of
// its own, as goimports does. Merely linking that package creates a directory at start-up.
func groupImports(src string) string {
	const open, end = "\nimport (\n", ")\n"
	before, rest, ok := strings.Cut(src, open)
	if !ok {
		return src
	}
	block, after, _ := strings.Cut(rest, end)
	var std, others string
	for line := range strings.Lines(block) {
		_, path, _ := strings.Cut(line, `"`)
		if first, _, _ := strings.Cut(path, "/"); strings.Contains(first, ".") {
			others += line
		} else {
			std += line
		}
	}
	if std != "" && others != "" {
		std += "\n"
	}
	return before + open + std + others + end + after
}

// nameImports settles the names of all packages that a bootstrap may import. A
// package-level identifier of the same name would be redeclared by the import.
func (p *bootstrapPlan) nameImports(f *jen.File) {
	fixed := []struct{ path, name string }{
		{distPath, "dist"},
		{runtimePath, "runtime"},
		{requirementPath, "requirement"},
		{"os", "os"},
		{"testing", "testing"},
		{"time", "time"},
	}
	taken := make(map[string]bool)
	settle := func(path, name string) {
		alias := name
		for n := 2; taken[alias] || p.declared[alias] || jen.IsReservedWord(alias) && alias != name; n++ {
			alias = fmt.Sprintf("%s%d", name, n)
		}
		taken[alias] = true
		if alias != name {
			f.ImportAlias(path, alias)
		} else {
			f.ImportName(path, name)
		}
	}
	known := map[string]bool{p.path: true}
	for _, i := range fixed {
		known[i.path] = true
		settle(i.path, i.name)
	}
	paths := make([]string, 0, len(p.imports))
	for path := range p.imports {
		paths = append(paths, path)
	}
	slices.Sort(paths)
	for _, path := range paths {
		if !known[path] {
			settle(path, p.imports[path])
		}
	}
}

// registration renders the call that enters a function into the table.
func (p *bootstrapPlan) registration(fn *nodeFunction) *jen.Statement {
	switch sig := fn.object.Signature(); {
	case sig.Results().Len() == 2:
		return jen.Qual(runtimePath, "Func").Call(jen.Lit(fn.wireName()), p.reference(fn))
	case sig.Params().Len() == 2:
		return jen.Qual(distPath, "RegisterFuncArg").Call(p.reference(fn))
	}
	return jen.Qual(distPath, "RegisterFunc").Call(p.reference(fn))
}

// reference renders the expression that names a function.
func (p *bootstrapPlan) reference(fn *nodeFunction) *jen.Statement {
	ref := jen.Qual(fn.object.Pkg().Path(), fn.object.Name())
	if len(fn.typeArgs) > 0 {
		args := make([]jen.Code, len(fn.typeArgs))
		for i, t := range fn.typeArgs {
			args[i] = typeExpr(t)
		}
		ref.Index(jen.List(args...))
	}
	return ref
}

// planLiteral renders a plan with one test a line and without zero values.
func planLiteral(plan *requirement.Plan) jen.Code {
	fields := []jen.Code{jen.Id("Package").Op(":").Lit(plan.Package)}
	if plan.Config != "" {
		fields = append(fields, jen.Id("Config").Op(":").Lit(plan.Config))
	}
	if plan.OwnMain {
		fields = append(fields, jen.Id("OwnMain").Op(":").True())
	}
	if len(plan.Tests) > 0 {
		tests := make([]jen.Code, len(plan.Tests))
		for i, t := range plan.Tests {
			values := []jen.Code{jen.Id("Name").Op(":").Lit(t.Name)}
			if req := requirementFields(&t.Requirement); len(req) > 0 {
				values = append(values, jen.Id("Requirement").Op(":").
					Qual(requirementPath, "Requirement").Values(req...))
			}
			if t.Faults {
				values = append(values, jen.Id("Faults").Op(":").True())
			}
			if t.Disks {
				values = append(values, jen.Id("Disks").Op(":").True())
			}
			if t.Simulated {
				values = append(values, jen.Id("Simulated").Op(":").True())
			}
			tests[i] = jen.Values(values...)
		}
		fields = append(fields, jen.Id("Tests").Op(":").
			Index().Qual(requirementPath, "Test").Add(lines(tests)))
	}
	if plan.Digest != "" {
		fields = append(fields, jen.Id("Digest").Op(":").Lit(plan.Digest))
	}
	return jen.Qual(requirementPath, "Plan").Add(lines(fields))
}

// lines renders values in braces, one a line.
func lines(values []jen.Code) jen.Code {
	return jen.Custom(jen.Options{Open: "{", Close: "}", Separator: ",", Multi: true}, values...)
}

func requirementFields(r *requirement.Requirement) []jen.Code {
	var fields []jen.Code
	for _, w := range needs.Words { // those of groups follow
		var value jen.Code
		switch v := w.Value(r).(type) {
		case nil:
			continue
		case []string:
			ports := make([]jen.Code, len(v))
			for i, p := range v {
				ports[i] = jen.Lit(p)
			}
			value = jen.Index().String().Values(ports...)
		case time.Duration:
			value = durationExpr(v)
		default:
			value = jen.Lit(v)
		}
		fields = append(fields, jen.Id(w.Field()).Op(":").Add(value))
	}
	var groups []jen.Code
	for _, g := range r.Groups {
		part := needs.Part(g)
		groups = append(groups, jen.Values(append([]jen.Code{jen.Id("Name").Op(":").Lit(g.Name)}, requirementFields(&part)...)...))
	}
	if groups != nil {
		fields = append(fields, jen.Id("Groups").Op(":").Index().Qual(requirementPath, "Group").Values(groups...))
	}
	return fields
}

// durationExpr renders d the way people write it.
func durationExpr(d time.Duration) *jen.Statement {
	units := []struct {
		unit time.Duration
		name string
	}{
		{time.Hour, "Hour"},
		{time.Minute, "Minute"},
		{time.Second, "Second"},
		{time.Millisecond, "Millisecond"},
		{time.Microsecond, "Microsecond"},
		{time.Nanosecond, "Nanosecond"},
	}
	for _, u := range units {
		if d%u.unit == 0 {
			if d == u.unit {
				return jen.Qual("time", u.name)
			}
			return jen.Lit(int(d/u.unit)).Op("*").Qual("time", u.name)
		}
	}
	panic("unreachable: every duration is a multiple of a nanosecond")
}
