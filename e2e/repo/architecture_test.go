// Package repo_test checks the repository as a whole: its layers, its dependencies, and what its
// documents claim.
package repo_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// layers has every library package, from top to bottom. A package may import from its own layer
// and from those below. See docs/reference/architecture.md.
var layers = []struct{ name, packages string }{
	{"tools", "analyzer analyzer/golangci generator report report/kept report/internal/sample internal/testenv/freeaddr internal/testenv/podstory"},
	{"searches", "explore internal/search/harness internal/search/crash/sweep internal/search/crash/verifier internal/search/exchange/sweep"},
	{"schedules and workloads", "nemesis workload"},
	{"checkers", "history internal/check/clients internal/check internal/check/historyfile internal/check/isolation internal/check/simulated internal/check/jepsen internal/check/verdict"},
	{"API", "."},
	{"runtime", "runtime"},
	{"session", "internal/session"},
	{"test side", `internal/session/call internal/session/recording/hang
		internal/session/plans internal/session/recording internal/search/replay internal/session/recording/summary internal/session/tenant`},
	{"facade", "internal/core/legacy/cluster runtime/manager/keeper"},
	{"manager", "runtime/manager"},
	{"executors of faults", "internal/core/inject internal/engine/logwatch"},
	{"owners", "internal/core/attached internal/core/coretest internal/core/legacy internal/core/remote"},
	{"pool", "internal/core/pool"},
	{"cluster", "internal/core/cluster"},
	{"runners", "internal/core/runner"},
	{"parts of a cluster", "internal/core/calls internal/core/placement internal/core/warm"},
	{"lease", "internal/core/lease internal/core/witness"},
	{"supervisor", "internal/core internal/core/supervisor internal/core/dump internal/core/failure"},
	{"node side", "internal/node"},
	{"both sides", "internal/session/capture internal/session/eventually internal/session/protect internal/node/functions internal/node/profile"},
	{"engines", "internal/node/nodeproto internal/engine internal/engine/away internal/engine/plugin internal/engine/process internal/engine/program"},
	{"networks and disks", `disk disk/stores internal/disk/volume internal/disk/crash internal/disk/record
		internal/network internal/network/backend internal/network/conformance internal/network/links internal/network/namespaces`},
	{"strategies", "internal/search internal/search/corpus internal/search/shard internal/search/shrink internal/search/simulated"},
	{"trials as data", "internal/search/execute internal/search/judge internal/search/trial"},
	{"services", `config internal/search/exchange internal/search/faultplan internal/core/teardown internal/failure/excuse internal/failure/exit internal/failure/finding internal/session/scope internal/failure/artifacts runtime/diagnostics internal/failure/events internal/sys/inspect
		internal/sys/allowance internal/wire internal/wire/ring`},
	{"base", `requirement requirement/directive internal/engine/antithesis internal/wire/cause internal/wire/protobuf internal/failure/crashlog internal/fault/damage internal/sys/goflags internal/sys/mux internal/sys/nettrace internal/sys/sockets
		internal/failure/blame internal/failure/catch internal/sys/prebuilt internal/fault/clock internal/fault/clock/realtime internal/fault/clock/vdso
		internal/fault/preempt internal/fault/preempt/hook internal/fault/preempt/toolexec
		internal/sys/fusermount internal/engine/launch internal/sys/launcher internal/sys/lineage internal/sys/nodefiles internal/text/excerpt internal/text/inert internal/text/lazy internal/text/platform internal/text/shellword internal/text/spelling internal/text/testify internal/failure/source internal/failure/stack internal/sys/sleep internal/sys/stamp internal/sys/standby internal/testenv internal/text/rerun internal/sys/testflag internal/failure/unattended internal/sys/untracked
		internal/sys/forkexec internal/sys/host internal/sys/lockfile internal/sys/passfd internal/sys/usersocket internal/sys/load internal/sys/procfs internal/sys/procgroup runtime/procstat`},
	{"faults", "internal/check/oplog internal/fault/point internal/fault internal/text/nodeset internal/text/plural internal/sys/private"},
}

// notLibrary are the trees of commands and test suites, which may import anything.
var notLibrary = []string{"bench", "cmd", "e2e", "torture"}

// libraryFiles returns the library's Go files for all platforms, without tests, by directory.
func libraryFiles(t *testing.T) map[string][]string {
	t.Helper()
	files := make(map[string][]string)
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir():
			_, err := os.Stat(path.Join(name, "go.mod"))
			if err == nil || d.Name() == "testdata" || d.Name()[0] == '.' || slices.Contains(notLibrary, name) {
				return fs.SkipDir
			}
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
			files[path.Dir(name)] = append(files[path.Dir(name)], name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestImportsPointDown(t *testing.T) {
	t.Chdir(root)
	depth := make(map[string]int)
	for i, l := range layers {
		for pkg := range strings.FieldsSeq(l.packages) {
			depth[pkg] = i
		}
	}
	for pkg, files := range libraryFiles(t) {
		from, ok := depth[pkg]
		if slices.Contains(files, pkg+"/aliases.go") || pkg == "runtime/manager/keeper" || pkg == "runtime/procstat" {
			continue // alias packages import what they forward to
		}
		if !ok {
			t.Errorf("package %s is in no layer: add it to the table", pkg)
			continue
		}
		for _, file := range files {
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range f.Imports {
				rest, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`)+"/", "github.com/distkit/dist/")
				if !ours {
					continue
				}
				if to, ok := depth[path.Clean(rest)]; !ok {
					t.Errorf("%s imports %s, which is in no layer", file, spec.Path.Value)
				} else if to < from {
					t.Errorf("%s (layer %q) imports %s from the higher layer %q", file, layers[from].name, spec.Path.Value, layers[to].name)
				}
			}
		}
	}
}

// These packages work on plain data, and so can run in fake time, or outside a test binary.
func TestSearchKnowsNoTest(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "./internal/search/...", "./internal/search/execute")
	list.Dir = root
	out, err := list.Output()
	deps := strings.Fields(string(out))
	if err != nil || !slices.Contains(deps, module+"internal/search") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	for _, forbidden := range []string{"testing", path.Clean(module)} {
		if slices.Contains(deps, forbidden) {
			t.Errorf("the search or the executor depends on %s: pass what it needs as data", forbidden)
		}
	}
}

// A module that imports only explore need not have the checkers' dependencies in its go.sum.
func TestExploreNeedsNoChecker(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "./explore")
	list.Dir = root
	if out, err := list.Output(); err != nil || strings.Contains(string(out), "porcupine") {
		t.Errorf("go list: %v; want no porcupine in:\n%s", err, out)
	}
}
