package external

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A world has a small repository that stands in for dist. Its engine prints where it comes from.
type world struct {
	*testing.T
	dir string
	env []string
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, dir: filepath.Join(t.TempDir(), "a world")}
	w.env = append(os.Environ(),
		"GOWORK=", "GOFLAGS=-modcacherw", "GOPROXY=off", "GOPRIVATE=github.com", "GOMODCACHE="+filepath.Join(w.dir, "modules"),
		"GIT_CONFIG_GLOBAL="+filepath.Join(w.dir, "gitconfig"), "GIT_ALLOW_PROTOCOL=file",
	)
	w.write("gitconfig", fmt.Sprintf("[user]\nname = a\nemail = a@example.com\n[url %q]\ninsteadOf = https://%s\ninsteadOf = https://github.com/fork/dist\n", "file://"+w.dir+"/dist", module))
	w.write("dist/go.mod", "module "+module+"\n\ngo 1.26\n")
	w.write("dist/go.work", "go 1.26\n\nuse .\nuse ./engines/toy\n")
	w.write("dist/dist.go", "package dist\n\nconst From = \"the release\"\n")
	w.write("dist/engines/toy/go.mod", "module "+module+"/engines/toy\n\ngo 1.26\n\nreplace "+module+" => ../..\n\nrequire "+module+" v0.0.0-20260101000000-0123456789ab\n")
	w.write("dist/engines/toy/main.go", "//go:build !cgo\n\npackage main\n\nimport \""+module+"\"\n\nfunc main() { print(dist.From) }\n")
	w.run("dist", "git init -q", "git add .", "git commit -qm release", "git tag v0.1.0")
	w.write("dist/dist.go", "package dist\n\nconst From = \"the directory\"\n")
	w.run("dist", "git commit -qam later")
	w.write("app/go.mod", "module example.com/app\n\ngo 1.26\n\nrequire "+module+" v0.1.0\n")
	w.write("app/app.go", "package app\n\nimport _ \""+module+"\"\n")
	return w
}

func (w *world) write(name, text string) {
	w.Helper()
	path := filepath.Join(w.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		w.Fatal(err)
	}
}

func (w *world) run(dir string, commands ...string) {
	w.Helper()
	for _, command := range commands {
		argv := strings.Fields(command)
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Dir, cmd.Env = filepath.Join(w.dir, dir), w.env
		if out, err := cmd.CombinedOutput(); err != nil {
			w.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}

func (w *world) find(name string, env ...string) (string, error) {
	return Source{Dir: filepath.Join(w.dir, "app"), Env: slices.Concat(w.env, env)}.find(w.Context(), name, nil)
}

// want checks where the engine is from.
func (w *world) want(from string, env ...string) {
	w.Helper()
	path, err := w.find("toy", env...)
	if e, ok := errors.AsType[*engine.Error](err); ok {
		err = diagnostics.Diagnose(e.Failure)
	}
	if err != nil {
		w.Fatal(err)
	}
	if out, err := exec.Command(path).CombinedOutput(); err != nil || string(out) != from {
		w.Errorf("the engine is from %q (%v), want %q", out, err, from)
	}
}

// ownCache keeps builds out of the user's cache, and leaves the go command its own.
func ownCache(t *testing.T) {
	out, err := exec.Command("go", "env", "GOCACHE").Output()
	if _, noGit := exec.LookPath("git"); err != nil || noGit != nil {
		t.Skip("needs go and git")
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(out)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
}

func TestFind(t *testing.T) {
	testenv.NeedExtended(t)
	ownCache(t)
	const replace = "go mod edit -replace=" + module + "=../dist"
	for _, tt := range []struct {
		name, from, flags string
		commands          []string
	}{
		{"directory with -mod=mod", "the directory", "-mod=mod -race", []string{replace}},
		{"directory vendored", "the directory", "-mod=vendor", []string{replace, "go mod vendor"}},
		{"workspace", "the directory", "", []string{"go work init . ../dist"}},
		{"one tag with -mod=mod", "the release", "-mod=mod", nil},
		{"one tag vendored", "the release", "", []string{"go mod tidy", "go mod vendor"}},
		{"commit after a tag", "the directory", "", []string{"go get " + module + "@HEAD"}},
		{"fork", "the release", "", []string{"go mod edit -replace=" + module + "=github.com/fork/dist@v0.1.0", "go mod tidy"}},
		{"tool vendored", "the directory", "", []string{
			replace, "go mod edit -replace=" + module + "/engines/toy=../dist/engines/toy -tool=" + module + "/engines/toy", "go mod tidy", "go mod vendor", "rm -r ../dist",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.run("app", tt.commands...)
			w.want(tt.from, "GOFLAGS=-modcacherw "+tt.flags)
		})
	}
}

// TestFindByTag has a proxy that serves tags and no commits.
func TestFindByTag(t *testing.T) {
	testenv.NeedExtended(t)
	ownCache(t)
	w := newWorld(t)
	w.run("app", "git -C ../dist tag engines/toy/v0.1.0 v0.1.0", "go mod tidy", "go mod download "+module+"/engines/toy@v0.1.0")
	proxy := url.URL{Scheme: "file", Path: filepath.Join(w.dir, "modules", "cache", "download")}
	w.want("the release", "GOPRIVATE=", "GOSUMDB=off", "GOPROXY="+proxy.String(), "GOMODCACHE="+t.TempDir())
}

func TestFindAgain(t *testing.T) {
	testenv.NeedExtended(t)
	ownCache(t)
	w := newWorld(t)
	age := func() {
		then := time.Now().Add(-time.Hour)
		filepath.WalkDir(w.dir, func(path string, _ fs.DirEntry, _ error) error { return os.Chtimes(path, then, then) })
	}
	w.run("app", "go mod tidy")
	age()
	w.want("the release")
	w.want("the release", "GOROOT=/none") // the go command would fail

	// Offline, the module cache is enough for a new build.
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	w.want("the release", "GOPRIVATE=", "GOSUMDB=off")

	w.write("go.work", "go 1.26\n\nuse ./app\nuse ./dist\n")
	w.want("the directory")
	age()
	w.want("the directory")
	w.want("the directory", "GOROOT=/none")
	w.write("dist/dist.go", "package dist\n\nconst From = \"an edit\"\n")
	w.want("an edit")
}

func TestFindRemedy(t *testing.T) {
	testenv.NeedExtended(t)
	ownCache(t)
	w := newWorld(t)
	for _, command := range []string{"go mod tidy", "go mod edit -replace=" + module + "=../dist", "cp app.go go.mod"} {
		w.run("app", command)
		_, err := w.find("none")
		e, ok := errors.AsType[*engine.Error](err)
		if !ok {
			t.Fatalf("after %s: %v", command, err)
		}
		text := diagnostics.Diagnose(e.Failure).Error()
		if !strings.Contains(text, "DIST-ENGINE-MISSING") || !strings.Contains(text, "go get -tool "+module+"/engines/none@") || strings.Contains(text, "[program.") {
			t.Errorf("after %s:\n%s", command, text)
		}
	}
}

func TestSourceNamesExecutable(t *testing.T) {
	s := Source{Env: []string{"DIST_ENGINE_DOCKER=/of/source"}}
	for own, want := range map[string]string{"": "/of/source", "/of/process": "/of/process"} {
		t.Setenv("DIST_ENGINE_DOCKER", own)
		if got, err := s.find(t.Context(), "docker", nil); got != want {
			t.Errorf("with DIST_ENGINE_DOCKER=%s: found %q, %v; want %q", own, got, err, want)
		}
	}
}
