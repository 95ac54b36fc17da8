//go:build linux && (amd64 || arm64)

package suites

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/distkit/dist/internal/testenv"
)

// newModule returns a copy of a module in testdata. Unlike that of newShop, the test may edit it.
func newModule(t *testing.T, name string) shop {
	testenv.NeedExtended(t)
	t.Parallel()
	archive, err := txtar.ParseFile("testdata/" + name + ".txtar")
	if err != nil {
		t.Fatal(err)
	}
	s := shop{t: t, dir: testenv.StableDir(t, t.Name()), temp: t.TempDir()}
	for _, f := range archive.Files {
		writeFile(t, filepath.Join(s.dir, f.Name), f.Data)
	}
	return s
}

func writeFile(t *testing.T, name string, data []byte) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, data, 0o666)); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

// simulateFlake finds the flake of testdata/flake.txtar, which real Go never shows.
const simulateFlake = `"$DISTKIT" simulate -count=4 `

func TestDamagedToolsAreRepaired(t *testing.T) {
	s := newModule(t, "flake")
	cache := testenv.StableDir(t, "a damaged cache")
	line := "XDG_CACHE_HOME='" + cache + "' GOCACHE='" + goEnv(t, "GOCACHE") + "' " + simulateFlake
	s.run(line, 1, `sold twice`)

	empty := func([]byte) []byte { return nil }
	halve := func(data []byte) []byte { return data[:len(data)/2] }
	zero := func(data []byte) []byte { clear(data[len(data)/8:]); return data }
	rename := func(data []byte) []byte { return bytes.ReplaceAll(data, []byte("package "), []byte("pickage ")) }
	dropLine := func(data []byte) []byte { return data[:bytes.LastIndex(data, []byte("packagefile"))] }
	for _, damages := range []map[string]func([]byte) []byte{
		{"link-*/*/link": empty, "simulate-*/*/simulate": halve, "simulate-*/output": halve, "simulator-*/importcfg-*": dropLine},
		{"link-*/*/link": zero, "link-*/output": zero, "toolexec-*/*/toolexec": zero, "toolexec-*/toolexec/*.go": rename},
		{"simulator-*/internal/sim/job/*.go": rename, "toolexec-*/hook/*.go": rename, "*/importcfg-*": empty},
	} {
		for pattern, damage := range damages {
			names, _ := filepath.Glob(filepath.Join(cache, "dist", "build", pattern))
			if names == nil {
				t.Fatalf("the cache has no %s", pattern)
			}
			for _, name := range names {
				writeFile(t, name, damage(readFile(t, name)))
			}
		}
		s.run(line, 1, `sold twice`)
	}
}

// damagedGoCache returns a cache with the entries of the user's, in which one archive has lost most of its contents. It consists
// of links, since a cold cache would compile the standard library twice.
func damagedGoCache(t *testing.T, archive string) string {
	shared, private := goEnv(t, "GOCACHE"), t.TempDir()
	own := filepath.Join(private, filepath.Base(filepath.Dir(archive)))
	data := readFile(t, archive)
	clear(data[1000:]) // the go command reads the build ID
	writeFile(t, filepath.Join(own, filepath.Base(archive)), data)
	for from, to := range map[string]string{shared: private, filepath.Dir(archive): own} {
		entries, err := os.ReadDir(from)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if err := os.Symlink(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil && !os.IsExist(err) {
				t.Fatal(err)
			}
		}
	}
	return private
}

// simulatedArchives runs a command that builds a simulation, and returns the archives
// that it has linked, by their packages.
func simulatedArchives(s shop, line string, status int) map[string]string {
	dir := s.t.TempDir()
	const script = `for arg; do
	if [ "$previous" = -importcfg ] && grep -q sim/machine= "$arg"; then cp "$arg" "$0.importcfg"; fi
	previous=$arg
done
exec "$@"`
	spy := filepath.Join(dir, "spy")
	writeFile(s.t, spy, []byte(script))
	s.run(line+` -toolexec='sh `+spy+`'`, status)
	archives := make(map[string]string)
	for line := range strings.Lines(string(readFile(s.t, spy+".importcfg"))) {
		pkg, archive, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "packagefile "), "=")
		archives[pkg] = archive
	}
	return archives
}

func TestDamagedGoCacheIsNotALimit(t *testing.T) {
	s := newModule(t, "flake")
	s.run(simulateFlake, 1, `sold twice`) // so that all archives are in the cache
	archives := simulatedArchives(s, simulateFlake, 1)
	// The simulator's own, one that only the tests import, and one with sites, without which the build would succeed.
	for _, pkg := range []string{"github.com/distkit/dist/internal/sim/kernel", "testing", "example.com/flake/stock"} {
		s.run("GOCACHE='"+damagedGoCache(t, archives[pkg])+"' "+simulateFlake, 2,
			filepath.Base(archives[pkg])+` is damaged: .*go clean -cache`)
	}
}

func TestNextRunRemovesTheDirectoryOfAKilledOne(t *testing.T) {
	s := newModule(t, "flake")
	// The go command starts this script, and distkit has started the go command.
	killer := filepath.Join(t.TempDir(), "killer")
	writeFile(t, killer, []byte(`if mkdir "$0.once" 2>/dev/null; then kill -9 "$DISTKIT_PID"; fi; exit 1`))
	cmd := s.command(`DISTKIT_PID=$$ ` + simulateFlake + `-toolexec='sh ` + killer + `'`)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.Exited() {
		t.Fatalf("it was not killed: %v\n%s", cmd.ProcessState, out)
	}
	if left, _ := os.ReadDir(s.temp); len(left) == 0 {
		t.Fatal("it has left nothing to remove")
	}
	s.run(simulateFlake, 1, `sold twice`) // which checks that nothing is left
}
