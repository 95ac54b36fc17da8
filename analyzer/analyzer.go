package analyzer

import (
	"reflect"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

const doc = `check distributed tests and find what they need

The dist analyzer reads the //dist:nodes=3 directives of a package's tests and
the calls of github.com/distkit/dist in its code. It reports mistakes that the
compiler cannot see: a directive that Go treats as an ordinary comment, a directive and a call
that disagree, a function that cannot run on a node, a value that would be lost
on its way there, a TestMain that would run in every node, a bootstrap that
distgen has to regenerate.`

// Analyzer reports what the three analyzers of this package find. Its result is
// meant only for distgen, and is there even if it reports findings.
var Analyzer = &analysis.Analyzer{
	Name:       "dist",
	Doc:        doc,
	URL:        "https://github.com/distkit/dist/blob/main/docs/reference/findings.md",
	Run:        run,
	ResultType: reflect.TypeFor[*vet.Result](),
	Requires:   []*analysis.Analyzer{planAnalyzer, callsAnalyzer, bootstrapAnalyzer},
}

// wantBootstrap is a flag for those who know that the bootstrap is elsewhere,
// or about to be written.
var wantBootstrap bool

func init() {
	Analyzer.Flags.BoolVar(&wantBootstrap, "bootstrap", true, "report packages whose generated files are missing or stale")
	for _, f := range vet.Findings {
		enabled[f.Code] = Analyzer.Flags.Bool(string(f.Code), !f.Guess, "report: "+f.Title)
	}
}

// enabled has a flag for each finding: -dist.CODE=false switches it off, -dist.CODE
// asks for a guess.
var enabled = make(map[vet.Code]*bool)

func run(pass *analysis.Pass) (any, error) {
	p := pass.ResultOf[planAnalyzer].(*planPass)
	c := pass.ResultOf[callsAnalyzer].(*callsPass)
	b := pass.ResultOf[bootstrapAnalyzer].(*bootstrapPass)
	for _, found := range []findings{p.findings, c.findings, b.findings} {
		for _, d := range found {
			if code := vet.Code(d.Category); *enabled[code] && !p.silenced(code, d.Pos) {
				report(pass, d)
			}
		}
	}
	p.result.LacksMain = b.lacksMain && !p.silenced(vet.NoMain, p.result.TestMain)
	if *enabled[vet.BadIgnore] {
		for _, d := range p.checkIgnores() {
			report(pass, d)
		}
	}
	return p.result, nil
}

// report adds to the message the name by which it can be silenced.
func report(pass *analysis.Pass, d analysis.Diagnostic) {
	d.Message += " [" + d.Category + "]"
	pass.Report(d)
}

// known reports whether there is a finding of this name.
func known(name string) bool { return enabled[vet.Code(name)] != nil }

// isOn reports whether a finding of this name would be reported.
func isOn(code vet.Code) bool {
	if code == vet.NoBootstrap || code == vet.StaleBootstrap {
		return wantBootstrap && *enabled[code]
	}
	on := enabled[code]
	return on != nil && *on
}
