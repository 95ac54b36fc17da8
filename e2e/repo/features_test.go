package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// features lists what README.md promises, each with a test on real processes that plain go test runs.
// A test is a function, a subtest with a literal name, or a script in the package's testdata/script.
var features = []struct{ feature, pkg, test string }{
	{"a directive starts nodes, and a test calls them", "e2e/api", "TestSelf"},
	{"kill and restart", "e2e/api", "TestRestartKeepsIdentity"},
	{"pause", "e2e/api", "TestPaused"},
	{"partition", "e2e/api", "TestPartition"},
	{"power off", "e2e", "TestKinds/links"},
	{"disk faults", "e2e/stores", "TestFullDisk"},
	{"clock faults", "e2e", "TestKinds/links"},
	{"any server as a node", "e2e", "TestProgramKilled"},
	{"no node outlives kill -9", "e2e", "TestKillTestBinary"},
	{"16 nodes start quickly", "e2e/api", "TestLargestClusterInTime"},
	{"the limit on nodes, and diagnoses", "e2e", "TestToldOnce"},
	{"no root", "explore", "TestOrdinaryUser"},
	{"workloads check what clients saw", "workload", "TestCustom"},
	{"explore.Run finds, shrinks and replays", "explore", "TestRunFindsShrinksAndReplays"},
	{"explore.Exchanges", "explore", "TestExchangesReplay"},
	{"explore.Interleavings", "internal/sweep/exchange", "TestRacesAreFound"},
	{"explore.InProcess", "explore", "TestInProcessFindsARace"},
	{"explore.Crashes", "explore", "TestReport"},
	{"preemption, which finds races", "e2e", "TestKinds/links"},
	{"distgen", "cmd/distgen", "generate.txtar"},
	{"distvet", "cmd/distvet", "alone.txtar"},
	{"distkit renders reports", "cmd/distkit", "report.txtar"},
	{"distkit manages clusters", "cmd/distkit", "directory.txtar"},

	// Simulated trials need a second build of the standard library, so only their kernel has quick tests.

	// Docker and Kubernetes are tested in the modules under engines. Here an engine whose pods are
	// local namespaces stands in for both: it is a plugin like them, and needs no daemon.
	{"containers and pods", "e2e", "TestPodsLost"},
}

// TestFeaturesHaveQuickTests fails if a test in features is missing or has become an extended test.
func TestFeaturesHaveQuickTests(t *testing.T) {
	t.Chdir(root)
	skipsScript := regexp.MustCompile(`(?m)^\[!extended\]`)
	packages := make(map[string]testFuncs)
	for _, f := range features {
		if packages[f.pkg] == nil {
			packages[f.pkg] = parseTestFuncs(t, f.pkg)
		}
		funcs := packages[f.pkg]
		name, subtest, _ := strings.Cut(f.test, "/")
		extended := funcs.reachesExtended("TestMain", "")
		if strings.HasSuffix(f.test, ".txtar") {
			script := readFile(t, filepath.Join(f.pkg, "testdata", "script", f.test))
			extended = extended || skipsScript.MatchString(script)
			name = "TestScript"
		}
		if !funcs.has(name, subtest) {
			t.Errorf("%s: %s has no test %s: name another one in features", f.feature, f.pkg, f.test)
		} else if extended || funcs.reachesExtended(name, subtest) {
			t.Errorf("%s: %s of %s is an extended test: name a quick one in features", f.feature, f.test, f.pkg)
		}
	}
}

// testFuncs maps the names of the functions in a package's test files to their bodies.
type testFuncs map[string]*ast.BlockStmt

func parseTestFuncs(t *testing.T, dir string) testFuncs {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "*_test.go"))
	funcs := make(testFuncs)
	for _, file := range files {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil {
				funcs[fn.Name.Name] = fn.Body
			}
		}
	}
	return funcs
}

// has reports whether the function exists, and runs the subtest unless that is empty.
func (funcs testFuncs) has(name, subtest string) bool {
	if funcs[name] == nil {
		return false
	}
	for n := range ast.Preorder(funcs[name]) {
		if subtestName(n) == subtest {
			return true
		}
	}
	return subtest == ""
}

// reachesExtended reports whether the function, or one that it calls, asks package testenv about
// the extended tests. If subtest is not empty, the other subtests are ignored.
func (funcs testFuncs) reachesExtended(name, subtest string) (found bool) {
	seen := make(map[string]bool)
	var visit func(name string)
	visit = func(name string) {
		if seen[name] || funcs[name] == nil {
			return
		}
		seen[name] = true
		ast.Inspect(funcs[name], func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				found = found || n.Sel.Name == "NeedExtended" || n.Sel.Name == "Extended"
			case *ast.CallExpr:
				if callee, ok := n.Fun.(*ast.Ident); ok {
					visit(callee.Name)
				}
			}
			other := subtestName(n)
			return subtest == "" || other == "" || other == subtest
		})
	}
	visit(name)
	return found
}

// subtestName returns the name in a call such as t.Run("name", f), and "" for any other node.
func subtestName(n ast.Node) string {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) != 2 {
		return ""
	}
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	literal, isLiteral := call.Args[0].(*ast.BasicLit)
	if !isMethod || !isLiteral || method.Sel.Name != "Run" {
		return ""
	}
	name, _ := strconv.Unquote(literal.Value)
	return name
}
