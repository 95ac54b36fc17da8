package analyzer

import (
	"go/ast"
	"go/token"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// bootstrapAnalyzer checks that the generated files and TestMain fit the tests. Its
// facts are about those functions of a package that a TestMain may leave that to.
var bootstrapAnalyzer = &analysis.Analyzer{
	Name:       "distbootstrap",
	Doc:        "check that generated files and TestMain fit the tests",
	Run:        runBootstrap,
	Requires:   []*analysis.Analyzer{planAnalyzer},
	ResultType: reflect.TypeFor[*bootstrapPass](),
	FactTypes:  []analysis.Fact{new(undiverted), new(diverts)},
}

// A bootstrapPass is one run of bootstrapAnalyzer.
type bootstrapPass struct {
	*source
	findings
	pass   *analysis.Pass // its own, for its own facts
	result *vet.Result

	lacksMain bool // the package has a TestMain that does not get to dist.Main
}

func runBootstrap(pass *analysis.Pass) (any, error) {
	p := pass.ResultOf[planAnalyzer].(*planPass)
	b := &bootstrapPass{source: p.source, pass: pass, result: p.result}
	if b.concernsDist() || len(pass.AllObjectFacts()) > 0 {
		b.exportMains()
	}
	b.checkTestMain()
	if wantBootstrap {
		b.checkBootstrap()
	}
	return b, nil
}

// checkBootstrap reports generated files that are missing or out of date. Where
// they are hidden, because distgen itself is at work, it has no opinion.
func (b *bootstrapPass) checkBootstrap() {
	if strings.HasPrefix(b.pass.Pkg.Path(), "command-line-arguments") {
		return // files were named, and the others of the package are not known
	}
	for _, f := range b.ignored {
		if f.generated && f.constraint == "" {
			return
		}
	}
	var written []*file
	for _, f := range b.files {
		if f.generated && f.constraint == "" {
			written = append(written, f)
		}
	}
	r := b.result
	needed := r.UsesDist && (len(r.Tests) > 0 || len(r.Functions) > 0 || b.requiresInTests())
	if len(written) == 0 {
		if needed {
			b.report(vet.NoBootstrap, b.firstFile().syntax.Name, nil,
				"package %s has tests that need clusters and no generated bootstrap: run go generate, with //go:generate go tool distgen in one of its files", b.pass.Pkg.Name())
		}
		return
	}
	at, digest := planDigest(written)
	switch {
	case !r.UsesDist && slices.ContainsFunc(b.ignored, func(f *file) bool { return f.generated }):
		b.checkConstrained() // other builds need the rest
	case !r.UsesDist:
		b.report(vet.StaleBootstrap, at, nil, "stale bootstrap: nothing in package %s needs it anymore: run go generate", b.pass.Pkg.Name())
	case digest != r.Plan.Digest:
		b.report(vet.StaleBootstrap, at, nil, "stale bootstrap: the tests of package %s have changed since distgen wrote it: run go generate", b.pass.Pkg.Name())
	default:
		b.checkConstrained()
	}
}

// planDigest finds the digest in the plan's literal. Without one, the position
// is that of the package clause.
func planDigest(written []*file) (at analysis.Range, digest string) {
	at = written[0].syntax.Name
	for _, f := range written {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			kv, ok := n.(*ast.KeyValueExpr)
			if !ok {
				return true
			}
			key, ok := kv.Key.(*ast.Ident)
			lit, isLit := kv.Value.(*ast.BasicLit)
			if ok && isLit && key.Name == "Digest" && lit.Kind == token.STRING {
				at = lit
				digest, _ = strconv.Unquote(lit.Value)
			}
			return true
		})
	}
	return at, digest
}

func (b *bootstrapPass) requiresInTests() bool {
	for _, u := range b.uses {
		if u.file.test && u.name == "Require" {
			return true
		}
	}
	return false
}

// firstFile is the file where the package first has to do with dist: of its
// first test, else of its first node function, else of its first call of dist.
func (b *bootstrapPass) firstFile() *file {
	var pos token.Pos
	switch r := b.result; {
	case len(r.Tests) > 0:
		pos = r.Tests[0].Pos
	case len(r.Functions) > 0:
		pos = r.Functions[0].Pos
	}
	if f := b.fileOf(pos); f != nil {
		return f
	}
	for _, u := range b.uses {
		if u.file.test {
			return u.file
		}
	}
	return b.files[0]
}
