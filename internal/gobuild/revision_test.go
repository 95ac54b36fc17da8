//go:build linux

package gobuild

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/stamp"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// git runs git in a directory, without the configuration of the user who runs the tests.
func git(t testing.TB, dir string, args ...string) string {
	t.Helper()
	cmd := exec.Command("git", append([]string{"-c", "user.name=x", "-c", "user.email=x@example.com", "-c", "init.defaultBranch=main"}, args...)...)
	// If a hook of git runs the tests, it has variables that name another repository.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") })
	cmd.Dir, cmd.Env = dir, append(env, "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("git %q: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// repository creates a repository whose module is in a folder, and requires a sibling module. It has the tag v1.0.0, and the
// branch main, which is ahead of the tag.
func repository(t testing.TB) string {
	t.Helper()
	top := buildtest.Module(t, map[string]string{
		"a folder/go.mod":         goMod + "\nrequire example.com/lib v0.0.0\n\nreplace example.com/lib => ../lib\n",
		"a folder/cmd/kv/main.go": "package main\n\nimport \"example.com/lib\"\n\nfunc main() { println(lib.Version) }\n",
		"lib/go.mod":              "module example.com/lib\n",
	})
	git(t, top, "init", "-q")
	commit(t, top, "v1.0.0")
	git(t, top, "tag", "v1.0.0")
	commit(t, top, "main")
	return top
}

func commit(t testing.TB, top, version string) {
	t.Helper()
	buildtest.Write(t, top, map[string]string{"lib/lib.go": "package lib\n\nconst Version = \"" + version + "\"\n"})
	git(t, top, "add", "-A")
	git(t, top, "commit", "-qm", version)
}

// names are all files below a directory.
func names(t testing.TB, dir string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		names = append(names, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestRevision(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	top := repository(t)
	buildtest.Write(t, top, map[string]string{"lib/lib.go": "package lib\n\nconst Version = \"not yet committed\"\n"})
	// As a Git hook sets them, for the root of the repository.
	t.Setenv("GIT_DIR", ".git")
	t.Setenv("GIT_INDEX_FILE", ".git/index")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=vendor -modfile=other.mod")
	dir := filepath.Join(top, "a folder")
	build := func(revision string) *Executable {
		t.Helper()
		return mustBuild(t, &config.Program{Name: "kv", Package: "./cmd/kv@" + revision}, Options{Dir: dir, Flags: Flags{Args: []string{"-cover"}}})
	}
	before := names(t, top)
	first, second := build("v1.0.0"), build("main")
	for x, want := range map[*Executable]string{first: "v1.0.0", second: "main"} {
		if got := says(t, x); got != want {
			t.Errorf("%s says %q", want, got)
		}
	}
	if after := names(t, top); !slices.Equal(before, after) {
		t.Errorf("the repository had %q, and now has %q", before, after)
	}
	if again := build("v1.0.0"); again.Path != first.Path {
		t.Errorf("built as %s, and before as %s", again.Path, first.Path)
	}

	// Go's test cache has to notice where a branch is now.
	look := func(x *Executable) (stamps []stamp.Stamp) {
		for _, name := range x.Inputs {
			stamps = append(stamps, stamp.Of(name))
		}
		return stamps
	}
	was := look(second)
	commit(t, top, "further")
	if slices.Equal(was, look(second)) {
		t.Errorf("none of the inputs %q has changed", second.Inputs)
	}
	moved := build("main")
	if got := says(t, moved); got != "further" || moved.Key == second.Key {
		t.Errorf("after a commit to main, it says %q", got)
	}
	if x := build(git(t, top, "rev-parse", "HEAD")); says(t, x) != "further" || len(x.Inputs) > 0 {
		t.Errorf("the same commit says %q, and its inputs are %q", says(t, x), x.Inputs)
	}
}

func TestRevisionErrors(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	top := repository(t)
	shallow := filepath.Join(t.TempDir(), "clone")
	git(t, top, "clone", "-q", "--depth=1", "file://"+top, shallow)
	buildtest.Write(t, top, map[string]string{"a folder/cmd/kv/main.go": "package main\n\nfunc main() { undefined() }\n", "alone/main.go": "package main\n\nfunc main() {}\n", ".gitmodules": ""})
	git(t, top, "add", "-A")
	git(t, top, "commit", "-qm", "broken")
	for _, test := range []struct {
		name, dir, pkg string
		env            []string
		code           diagnostics.Code
		texts          []string
	}{
		{name: "unknown", dir: top, pkg: "./lib@v2.0.0", code: diagnostics.ProgramVersion, texts: []string{
			"./lib@v2.0.0 cannot be fetched", "the repository has no tag, branch or commit v2.0.0", "its newest tags: v1.0.0"}},
		{name: "shallow", dir: shallow, pkg: "./lib@v1.0.0", code: diagnostics.ProgramVersion, texts: []string{"the repository is a shallow clone, which lacks v1.0.0"}},
		{name: "no repository", dir: t.TempDir(), pkg: "./lib@v1.0.0", code: diagnostics.ProgramVersion, texts: []string{"not a git repository"}},
		{name: "no git", dir: top, pkg: "./lib@v1.0.0", env: []string{"PATH=" + onlyGo(t)}, code: diagnostics.ProgramVersion, texts: []string{"cause: the git command is not in PATH"}},
		{name: "no directory", dir: top, pkg: "./a/b@v1.0.0", code: diagnostics.ProgramVersion, texts: []string{"cause: v1.0.0 has no directory a/b"}},
		{name: "no module", dir: top, pkg: "./alone@main", code: diagnostics.ProgramVersion, texts: []string{"cause: main has no go.mod for alone"}},
		{name: "library", dir: top, pkg: "./lib@v1.0.0", code: diagnostics.ProgramBuild, texts: []string{"is package lib, not main"}},
		{name: "broken", dir: filepath.Join(top, "a folder"), pkg: "./cmd/kv@main", code: diagnostics.ProgramBuild, texts: []string{
			"go build of ./cmd/kv@main failed", "cmd/kv/main.go:3:15: undefined: undefined", "built from commit ", "but without its submodules"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := Build(t.Context(), &config.Program{Name: "kv", Package: test.pkg}, Options{Dir: test.dir, Env: append(os.Environ(), test.env...)})
			buildtest.WantError(t, err, test.code, test.texts...)
		})
	}
}

// TestBelow checks which module root, workspace and -mod flag a build uses in a copy of the repository.
func TestBelow(t *testing.T) {
	for _, test := range []struct {
		name, gowork    string
		files           []string
		root, work, mod string
	}{
		{name: "plain", files: []string{"go.mod"}, root: ".", work: "off", mod: "readonly"},
		{name: "folder", files: []string{"go.mod", "a/go.mod"}, root: "a", work: "off", mod: "readonly"},
		{name: "vendored", files: []string{"a/go.mod", "a/vendor/modules.txt"}, root: "a", work: "off", mod: "vendor"},
		{name: "workspace", files: []string{"go.work", "a/go.mod", "a/vendor/modules.txt"}, root: "a", work: "go.work", mod: "readonly"},
		{name: "vendored workspace", files: []string{"go.work", "a/go.mod", "vendor/modules.txt"}, root: "a", work: "go.work", mod: "vendor"},
		{name: "no workspace", gowork: "off", files: []string{"go.work", "a/go.mod"}, root: "a", work: "off", mod: "readonly"},
	} {
		t.Run(test.name, func(t *testing.T) {
			files := map[string]string{"a/cmd/kv/main.go": ""}
			for _, name := range test.files {
				files[name] = ""
			}
			top := buildtest.Module(t, files)
			b := &Builder{Program: &config.Program{Name: "kv"}, Options: &Options{Env: []string{"GOWORK=" + test.gowork}}}
			at, err := b.below(top, "a/cmd/kv")
			if err != nil {
				t.Fatal(err)
			}
			work := value(at.Options.Env, "GOWORK")
			if rel, err := filepath.Rel(top, work); err == nil {
				work = rel
			}
			if root, _ := filepath.Rel(top, at.Options.Dir); root != test.root || work != test.work || !slices.Contains(at.Options.Flags.Args, "-mod="+test.mod) {
				t.Errorf("in %s, with GOWORK=%s and %q", root, work, at.Options.Flags.Args)
			}
		})
	}
}

// onlyGo is a directory that has the go command and no other.
func onlyGo(t testing.TB) string {
	t.Helper()
	path, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	if err := os.Symlink(path, filepath.Join(bin, "go")); err != nil {
		t.Fatal(err)
	}
	return bin
}
