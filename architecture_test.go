package dist_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// layers has every library package, from top to bottom. A package may import from its own layer
// and from those below. See docs/architecture.md.
var layers = []struct{ name, packages string }{
	{"tools", "analyzer generator report report/kept report/internal/sample"},
	{"searches", "explore internal/faultplan internal/crash/verifier"},
	{"schedules and workloads", "nemesis workload"},
	{"checkers", "history internal/check internal/historyfile internal/isolation internal/isolation/simulated internal/jepsen internal/verdict"},
	{"API", "."},
	{"runtime", "runtime"},
	{"session", "internal/session"},
	{"test side", `internal/call internal/coverage internal/forecast internal/hang internal/inspector
		internal/plans internal/recording internal/summary internal/tenant`},
	{"facade", "runtime/cluster runtime/manager/keeper"},
	{"manager", "runtime/manager"},
	{"executors of faults", "internal/inject"},
	{"owners", "internal/core/attached internal/core/legacy internal/core/remote"},
	{"pool", "internal/core/pool"},
	{"cluster", "internal/core/cluster"},
	{"runners", "internal/core/runner"},
	{"parts of a cluster", "internal/core/calls internal/core/placement internal/core/warm"},
	{"lease", "internal/core/lease"},
	{"supervisor", "internal/core internal/core/supervisor internal/core/dump internal/core/failure"},
	{"node side", "internal/node internal/leak"},
	{"both sides", "internal/capture internal/eventually internal/functions internal/logwatch internal/profile internal/testinfo"},
	{"engines", "internal/node/nodeproto runtime/engine runtime/engine/away runtime/engine/plugin runtime/engine/process runtime/program"},
	{"networks and disks", `disk disk/stores runtime/volume internal/crash internal/crash/record
		runtime/network runtime/network/backend runtime/network/internal/conformance runtime/network/links runtime/network/namespaces`},
	{"services", `config internal/teardown internal/trial runtime/artifacts runtime/diagnostics runtime/events runtime/inspect
		runtime/manager/allowance runtime/wire runtime/wire/ring`},
	{"base", `requirement requirement/directive internal/antithesis internal/cause internal/crashlog internal/damage internal/goflags internal/mux internal/nettrace internal/sockets
		internal/clock internal/clock/realtime internal/clock/vdso
		internal/fusermount internal/launch internal/launcher internal/lineage internal/nodefiles internal/spelling internal/stack internal/stamp internal/testenv internal/testflag internal/unattended internal/untracked
		runtime/forkexec runtime/host runtime/lockfile runtime/passfd runtime/usersocket internal/procfs internal/procgroup runtime/procstat`},
	{"faults", "internal/oplog internal/fault internal/nodeset internal/plural internal/private"},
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
	depth := make(map[string]int)
	for i, l := range layers {
		for pkg := range strings.FieldsSeq(l.packages) {
			depth[pkg] = i
		}
	}
	for pkg, files := range libraryFiles(t) {
		from, ok := depth[pkg]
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

func TestRuntimeIsSmall(t *testing.T) {
	const limit = 2000
	lines := 0
	for _, file := range libraryFiles(t)["runtime"] {
		lines += strings.Count(readFile(t, file), "\n")
	}
	if lines == 0 || lines > limit {
		t.Errorf("package runtime has %d lines without tests, want 1 to %d: give new work a package under internal/", lines, limit)
	}
}
