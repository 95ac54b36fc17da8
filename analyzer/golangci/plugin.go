package golangci

import (
	"fmt"
	"go/ast"
	"maps"
	"slices"
	"strconv"

	"github.com/golangci/plugin-module-register/register"
	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/analyzer"
	"github.com/distkit/dist/internal/generator/vet"
)

func init() { register.Plugin("distvet", newPlugin) }

type plugin struct{}

func newPlugin(settings any) (register.LinterPlugin, error) {
	flags, err := register.DecodeSettings[map[string]any](settings)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if analyzer.Analyzer.Flags.Lookup(name) == nil {
			return nil, fmt.Errorf("unknown setting %q: use bootstrap, or the name of a finding in %s", name, analyzer.Analyzer.URL)
		}
		on, ok := flags[name].(bool)
		if !ok {
			return nil, fmt.Errorf("setting %s is %#v: write true or false", name, flags[name])
		}
		if err := analyzer.Analyzer.Flags.Set(name, strconv.FormatBool(on)); err != nil {
			return nil, fmt.Errorf("setting %s: %w", name, err)
		}
	}
	return plugin{}, nil
}

func (plugin) GetLoadMode() string { return register.LoadModeTypesInfo }

func (plugin) BuildAnalyzers() ([]*analysis.Analyzer, error) {
	// golangci-lint prefixes each message with the analyzer's name, unless that is also the linter's
	// name.
	a := *analyzer.Analyzer
	a.Name = "distvet"
	a.Run = func(pass *analysis.Pass) (any, error) {
		adapted := *pass
		adapted.Report = func(d analysis.Diagnostic) { pass.Report(adapt(pass, d)) }
		return analyzer.Analyzer.Run(&adapted)
	}
	return []*analysis.Analyzer{&a}, nil
}

// adapt keeps golangci-lint from showing related locations as separate issues, and from hiding a
// stale bootstrap, as it hides all issues in generated files.
func adapt(pass *analysis.Pass, d analysis.Diagnostic) analysis.Diagnostic {
	d.Related = nil
	if d.Category != string(vet.StaleBootstrap) {
		return d
	}
	written := slices.DeleteFunc(slices.Clone(pass.Files), ast.IsGenerated)
	if len(written) == 0 || slices.ContainsFunc(written, func(f *ast.File) bool { return f.FileStart <= d.Pos && d.Pos < f.FileEnd }) {
		return d
	}
	last := written[len(written)-1] // test files come last
	d.Pos, d.End = last.Name.Pos(), last.Name.End()
	return d
}
