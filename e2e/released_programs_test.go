//go:build linux

package e2e_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/tools/txtar"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// userModule is the module path that the bootstraps in programs.txtar name.
const userModule = "example.com/user"

// The programs of the latest release's manual work in a user's module, with the bootstraps of that release.
func TestReleasedPrograms(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	archive := txtar.Parse([]byte(readReleased(t, latest+"programs.txtar")))
	dir := writeUserModule(t, archive)
	inModule := func(r *e2e.Run) *e2e.Run {
		r.Cmd.Dir = dir
		// No flag changes how packages are compiled, or dist would be compiled a second time.
		r.Cmd.Env = append(r.Cmd.Env, "GOWORK=off", "GOFLAGS=-mod=mod -buildvcs=false -ldflags=-s", testenv.LazyGC)
		return r
	}

	testFunc := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	tests := make(map[string][]string) // by package
	for _, f := range archive.Files {
		for _, m := range testFunc.FindAllSubmatch(f.Data, -1) {
			tests[path.Dir(f.Name)] = append(tests[path.Dir(f.Name)], string(m[1]))
		}
	}
	if len(tests) == 0 {
		t.Fatal("the archive has no tests")
	}
	for _, pkg := range slices.Sorted(maps.Keys(tests)) {
		t.Run(pkg, func(t *testing.T) {
			want := []string{`!--- SKIP`}
			var skipped []string
			for _, test := range tests[pkg] {
				if lack := lackOf(test); lack != "" {
					t.Run(test, func(t *testing.T) { t.Skip(lack) })
					skipped = append(skipped, test)
				} else {
					want = append(want, `(?m)^--- PASS: `+test+` `)
				}
			}
			skip := "-skip=^(" + strings.Join(skipped, "|") + ")$"
			const env = "DIST_SEED=1 DIST_ACCEPT_GAPS=order:overlap" // other tests may leave no CPU idle
			r := inModule(e2e.Prepare(t, env, exec.Command("go", "test", "-v", "-count=1", "-vet=off", skip, "./"+pkg)))
			// Under root, PostgreSQL runs as another user, who has to reach the node's directory.
			if err := errors.Join(os.Chmod(filepath.Dir(r.Tmp), 0o711), os.Chmod(r.Tmp, 0o711)); err != nil {
				t.Fatal(err)
			}
			r.Check(t, 0, want...)
		})
	}
	t.Run("bootstraps are current", func(t *testing.T) {
		// The only change is that a test with embedded nodes and without faults is no longer simulated. Its old bootstrap still works.
		inModule(e2e.NewRun(t, e2e.Distgen, "", "-diff", "./...")).Check(t, 1, `(?m)^\+\s+\{Name: "TestReplication", .*Embedded: true\}\},$`, `!(?ms)^\+\t.*^\+\t`, `!(?ms)^-\t.*^-\t`, `!(?ms)^diff .*^diff `)
		tool, err := distvet.Path()
		if err != nil {
			t.Fatal(err)
		}
		inModule(e2e.Prepare(t, "", exec.Command("go", "vet", "-vettool="+tool, "./..."))).Check(t, 0)
	})
}

// lackOf says what this machine lacks to run a test of programs.txtar, or returns "".
func lackOf(test string) string {
	_, err := exec.LookPath("redis-server")
	hasRedis := err == nil
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // Debian keeps it out of PATH
	_, err = exec.LookPath("postgres")
	hasPostgres := err == nil || len(servers) > 0
	if test == "TestCrashes" || test == "TestDiskErrors" {
		if err := volume.TryMount(); err != nil {
			return err.Error()
		}
	}
	switch isOrder := test == "TestOrders" || test == "TestCharge"; {
	case !hasRedis && (isOrder || strings.HasPrefix(test, "TestRedis")):
		return "Redis is not installed: apt install redis-server"
	case !hasPostgres && (isOrder || test == "TestLastSeat"):
		return "PostgreSQL is not installed: apt install postgresql"
	}
	return ""
}

// writeUserModule unpacks an archive as userModule, and returns its directory. The module requires this dist,
// and whatever the examples require, since those versions are in the module cache already.
func writeUserModule(t *testing.T, archive *txtar.Archive) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	gomod, gosum, err := testenv.Module(userModule, e2e.Root())
	check(err)
	own, err := modfile.Parse("go.mod", gomod, nil)
	check(err)
	text, err := os.ReadFile(filepath.Join(e2e.Root(), "examples/go.mod"))
	check(err)
	examples, err := modfile.Parse("examples/go.mod", text, nil)
	check(err)
	for _, r := range examples.Require {
		if !slices.ContainsFunc(own.Require, func(o *modfile.Require) bool { return o.Mod.Path == r.Mod.Path }) {
			gomod = fmt.Appendf(gomod, "require %s %s\n", r.Mod.Path, r.Mod.Version)
		}
	}
	sums, err := os.ReadFile(filepath.Join(e2e.Root(), "examples/go.sum"))
	check(err)

	files, err := txtar.FS(archive)
	check(err)
	dir := testenv.StableDir(t, "released programs")
	check(errors.Join(
		os.CopyFS(dir, files),
		os.WriteFile(filepath.Join(dir, "go.mod"), gomod, 0o666),
		os.WriteFile(filepath.Join(dir, "go.sum"), append(gosum, sums...), 0o666),
	))
	return dir
}
