//go:build linux

package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// TestVersions upgrades a cluster node by node from one tag of a repository to the next,
// while what is in the working tree does not even build.
func TestVersions(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(e2e.Programs.Dir())); err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	git := func(args ...string) {
		t.Helper()
		cmd := exec.Command("git", append([]string{"-c", "user.name=x", "-c", "user.email=x@example.com"}, args...)...)
		// If a hook of git runs the tests, it has variables that name another repository.
		env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") })
		cmd.Dir, cmd.Env = dir, append(env, "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %q: %v\n%s", args, err, out)
		}
	}
	release := func(version string) {
		t.Helper()
		git("add", "-A")
		git("commit", "-qm", version)
		git("tag", version)
	}

	write("go.mod", "module github.com/distkit/dist/testdata/programs\n\ngo 1.26\n")
	git("init", "-q")
	release("v1.0.0")
	write("server/main.go", read("server2/main.go"))
	release("v2.0.0")
	write("server/main.go", "package main\n\nbroken\n")
	write("distributed.toml", strings.NewReplacer(`"./server"`, `"./server@v1.0.0"`, `"./server2"`, `"./server@v2.0.0"`).Replace(read("distributed.toml")))
	e2e.NewRun(t, e2e.Programs, "DIST_CONFIG="+filepath.Join(dir, "distributed.toml"), "-test.run=Upgrade1", "-test.v").
		Check(t, 0, `node-2 restarted as kv2 in`, `PASS: TestUpgrade1`)
}
