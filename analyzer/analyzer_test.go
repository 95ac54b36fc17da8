package analyzer

import (
	"flag"
	"fmt"
	"go/constant"
	"go/format"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/analysistest"
	"golang.org/x/tools/go/packages"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/internal/testenv"
)

func init() { testenv.UseLazyGC() }

var record = flag.Bool("record", false, "write what the tests found to be what they want")

var testdata = func() string {
	dir, err := filepath.Abs("../testdata")
	if err != nil {
		panic(err)
	}
	return dir
}()

// withFacts is Analyzer with the facts of those that it requires: analysistest
// looks at the facts of what it runs itself.
var withFacts = func() *analysis.Analyzer {
	a := *Analyzer
	a.Run = func(pass *analysis.Pass) (any, error) {
		for _, of := range []*analysis.Pass{
			pass.ResultOf[planAnalyzer].(*planPass).pass,
			pass.ResultOf[bootstrapAnalyzer].(*bootstrapPass).pass,
		} {
			for _, f := range of.AllObjectFacts() {
				if f.Object.Pkg() == pass.Pkg {
					pass.ExportObjectFact(f.Object, f.Fact)
				}
			}
		}
		return Analyzer.Run(pass)
	}
	return &a
}()

// results runs the analyzer over the packages without asking for bootstraps,
// and returns what it found by import path; of a package and its variant with
// test files, the latter.
func results(t *testing.T, packages ...string) map[string]*vet.Result {
	t.Helper()
	withoutBootstraps(t)
	found := make(map[string]*vet.Result)
	for _, r := range analysistest.Run(t, testdata, withFacts, packages...) {
		result, ok := r.Result.(*vet.Result)
		if !ok {
			t.Fatalf("%s: the result is a %T", r.Action.Package.ID, r.Result)
		}
		if old := found[result.Plan.Package]; old == nil || len(r.Pass.Files) > 0 && result.UsesDist {
			found[result.Plan.Package] = result
		}
	}
	return found
}

func withoutBootstraps(t *testing.T) {
	Analyzer.Flags.Set("bootstrap", "false")
	t.Cleanup(func() { Analyzer.Flags.Set("bootstrap", "true") })
}

// The table of faults says of each function of package nemesis what the ops that it builds need.
func TestStrikes(t *testing.T) {
	testenv.NeedExtended(t)
	pkgs, err := packages.Load(&packages.Config{Mode: packages.LoadAllSyntax}, distPath+"/nemesis")
	if err != nil || len(pkgs) != 1 || len(pkgs[0].Errors) > 0 {
		t.Fatalf("%v: %v", pkgs, err)
	}
	pkg := pkgs[0]
	var reached func(fn *types.Func, seen map[*types.Func]bool) fault.Need
	reached = func(fn *types.Func, seen map[*types.Func]bool) (need fault.Need) {
		if fn.Pkg() != pkg.Types {
			return needsOf(fn)
		}
		seen[fn] = true
		for id, obj := range pkg.TypesInfo.Uses {
			if fn.Scope() == nil || !fn.Scope().Contains(id.Pos()) {
				continue
			}
			if callee, ok := obj.(*types.Func); ok && !seen[callee] {
				need |= reached(callee, seen)
			}
			if c, ok := obj.(*types.Const); ok && c.Val().Kind() == constant.String && c.Pkg().Name() == "fault" {
				if k := fault.Lookup(constant.StringVal(c.Val())); k != nil { // not ClientName
					need |= k.Needs
				}
			}
		}
		return need
	}
	for _, name := range pkg.Types.Scope().Names() {
		if fn, ok := pkg.Types.Scope().Lookup(name).(*types.Func); ok && fn.Exported() {
			// No cluster is prepared for a node to be down, and Run names such kinds only to judge them.
			if got, want := needsOf(fn)&^fault.NeedDown, reached(fn, make(map[*types.Func]bool))&^fault.NeedDown; got != want {
				t.Errorf("nemesis.%s needs %q, and the table says %q", name, want, got)
			}
		}
	}
	for _, k := range fault.Kinds {
		for _, name := range k.Nemesis {
			if pkg.Types.Scope().Lookup(name) == nil {
				t.Errorf("%s: there is no nemesis.%s", k.Name, name)
			}
		}
	}
}

// golden compares got with the contents of the file, or records it.
func golden(t *testing.T, path, got string) {
	t.Helper()
	if *record {
		if err := os.WriteFile(path, []byte(got), 0o666); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s is not what was found (-record writes it):\n%s", path, got)
	}
}

// Each folder has the cases of one matter, and between them every finding.
func TestFindings(t *testing.T) {
	withoutBootstraps(t)
	for _, f := range vet.Findings {
		if f.Guess {
			Analyzer.Flags.Set(string(f.Code), "true")
			t.Cleanup(func() { Analyzer.Flags.Set(string(f.Code), "false") })
		}
	}
	seen := make(map[string]bool)
	note := func(results []*analysistest.Result) {
		for _, r := range results {
			for _, d := range r.Action.Diagnostics {
				seen[d.Category] = true
			}
		}
	}
	note(runWithFixes(t, "directives", "places", "defaults", "agreement", "misuse", "nodecalls", "crossing", "outside", "nodeside", "handmade", "groups", "certain", "certaindefault", "badignore", "trials", "simulate", "awaits", "crashes",
		"quiet", "served", "starts", "specs", "mains/none", "mains/fix", "mains/late", "mains/first", "mains/indirect", "mains/foreign", "mains/testutil", "mains/foreignlate", "mains/unused", "mains/setup", "mains/deferred", "mains/byhand"))
	Analyzer.Flags.Set("bootstrap", "true")
	note(analysistest.Run(t, testdata, withFacts, "bootstrap/missing", "bootstrap/stale", "bootstrap/nodigest", "bootstrap/unneeded", "bootstrap/othertag", "bootstrap/fresh"))

	for _, f := range vet.Findings {
		if !seen[string(f.Code)] {
			t.Errorf("no case for %s", f.Code)
		}
		delete(seen, string(f.Code))
	}
	for category := range seen {
		t.Errorf("%s is not in the table of findings", category)
	}
}

// runWithFixes is analysistest.RunWithSuggestedFixes, which with -record first
// writes the golden files.
func runWithFixes(t *testing.T, packages ...string) []*analysistest.Result {
	if *record {
		for _, r := range analysistest.Run(t, testdata, withFacts, packages...) {
			fset := r.Action.Package.Fset
			edits := make(map[string][]analysis.TextEdit)
			for _, d := range r.Action.Diagnostics {
				for _, fix := range d.SuggestedFixes {
					for _, e := range fix.TextEdits {
						name := fset.Position(e.Pos).Filename
						edits[name] = append(edits[name], e)
					}
				}
			}
			for name, edits := range edits {
				src, err := os.ReadFile(name)
				if err != nil {
					t.Fatal(err)
				}
				slices.SortStableFunc(edits, func(a, b analysis.TextEdit) int { return int(a.Pos - b.Pos) })
				for _, e := range slices.Backward(edits) {
					src = slices.Concat(src[:fset.Position(e.Pos).Offset], e.NewText, src[fset.Position(e.End).Offset:])
				}
				if src, err = format.Source(src); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(name+".golden", src, 0o666); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	return analysistest.RunWithSuggestedFixes(t, testdata, withFacts, packages...)
}

// Each load type-checks dist and the standard library, so these cases share one.
func TestPlan(t *testing.T) {
	if !*record {
		testenv.NeedExtended(t)
	}
	found := results(t, "plan", "helpers", "external", "clustertest", "crashes", "trials", "ignores")
	// A finding is silenced on its line, or above it, and what silences nothing is one.
	for _, test := range found["ignores"].Tests {
		if test.Name == "TestProse" {
			t.Error("what was called prose counts as a directive")
		}
	}
	for _, test := range []struct{ pkg, golden string }{
		{"plan", "plan/plan.golden"},
		{"helpers", "helpers/plan.golden"},
		{"external_test", "external/plan.golden"},
		{"clustertest", "clustertest/plan.golden"},
		{"crashes", "crashes/plan.golden"},
		{"trials", "trials/plan.golden"},
	} {
		r := found[test.pkg]
		if r == nil {
			t.Errorf("no result for %s", test.pkg)
			continue
		}
		golden(t, filepath.Join(testdata, "src", test.golden), describe(r))
	}
}

// describe renders a result for comparison.
func describe(r *vet.Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "package %s\n", r.Plan.Package)
	fmt.Fprintf(&b, "uses dist: %t, own main: %t, at a position: %t\n", r.UsesDist, r.Plan.OwnMain, r.TestMain.IsValid())
	fmt.Fprintf(&b, "digest: %s\n", r.Plan.Digest) // a change makes every bootstrap in the world stale
	for i, t := range r.Tests {
		if p := r.Plan.Tests[i]; p.Name != t.Name || !needs.Equal(p.Requirement, t.Requirement) {
			fmt.Fprintf(&b, "the plan says %v instead of\n", p)
		}
		fmt.Fprintf(&b, "%s: %s\n\t%s\n", t.Name, needs.Format(t.Requirement), t.Why)
		if t.Faults {
			b.WriteString("\twith network faults\n")
		}
		if t.Disks {
			b.WriteString("\twith disk faults\n")
		}
	}
	for _, f := range r.Functions {
		fmt.Fprintf(&b, "func %s", functionKey(&f))
		if f.Constraint != "" {
			fmt.Fprintf(&b, " if %s", f.Constraint)
		}
		b.WriteString("\n")
	}
	return b.String()
}
