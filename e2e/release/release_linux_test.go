// Package release tests the release procedure of CONTRIBUTING.md, and the release as a user gets it.
package release

import (
	"cmp"
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

var enabled = flag.Bool("release", false, "make a release and use it, which takes minutes")

const (
	module   = "github.com/distkit/dist"
	version  = "v0.999.0"
	checkout = "../.."
)

// A world has a maintainer's clone, the repository that stands in for GitHub, and a user's module.
// Its module cache is its own, so that the made-up version stays out of the machine's.
type world struct {
	dir string
	env []string
}

func newWorld(t *testing.T) *world {
	w := &world{dir: t.TempDir(), env: os.Environ()}
	goenv := strings.Split(w.sh(t, ".", "go env GOCACHE GOMODCACHE GOPROXY"), "\n")
	w.env = append(w.env,
		"GOCACHE="+goenv[0], "XDG_CACHE_HOME="+filepath.Join(w.dir, "cache"), "GOMODCACHE="+filepath.Join(w.dir, "modules"),
		"GOPROXY=file://"+goenv[1]+"/cache/download,"+goenv[2], "GOPRIVATE="+module, "GOSUMDB=off", "GOFLAGS=-modcacherw", "GOWORK=",
		"DIST_ENGINE_DOCKER=",
		"GIT_CONFIG_GLOBAL="+filepath.Join(w.dir, "gitconfig"), "GIT_ALLOW_PROTOCOL=file",
	)
	w.write(t, "gitconfig", "[user]\nname = a\nemail = a@example.com\n")
	root, err := filepath.Abs(checkout)
	if err != nil {
		t.Fatal(err)
	}
	w.env = append(w.env, "CHECKOUT="+root)
	w.sh(t, ".", `
		git init -q --bare -b main origin
		git init -q -b main "a clone"
		git -C "$CHECKOUT" -c safe.directory='*' ls-files -z --cached --others --exclude-standard |
			tar -C "$CHECKOUT" --null --ignore-failed-read -T - -c | tar -C "a clone" --no-same-owner -x
		cd "a clone"
		git remote add origin ../origin
		git add --force .
		git commit -qm "the working tree"`)
	return w
}

func (w *world) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(w.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func (w *world) try(dir, script string) (string, error) {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = filepath.Join(w.dir, dir), w.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// sh runs a script, which has to succeed and to print each of want.
func (w *world) sh(t *testing.T, dir, script string, want ...string) string {
	t.Helper()
	t.Log(script)
	out, err := w.try(dir, script)
	if err != nil || slices.ContainsFunc(want, func(s string) bool { return !strings.Contains(out, s) }) {
		t.Fatalf("got %v, want success and %q:\n%s", err, want, out)
	}
	return out
}

// find returns the first group of the first match in a page of the checkout.
func find(t *testing.T, page, expr string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(checkout, page))
	m := regexp.MustCompile(expr).FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s does not have %q (%v)", page, expr, err)
	}
	return string(m[1])
}

func TestRelease(t *testing.T) {
	if !*enabled {
		t.Skip("needs -args -release")
	}
	w := newWorld(t)
	script := find(t, "CONTRIBUTING.md", `(?m)^ *(\S+release\.sh) v`)
	refuses := func(command, want string) {
		t.Helper()
		before := w.sh(t, "a clone", "git show-ref")
		if out, err := w.try("a clone", command); err == nil || !strings.Contains(out, want) || w.sh(t, "a clone", "git show-ref") != before {
			t.Fatalf("%s: got %v, want %q and no change:\n%s", command, err, want, out)
		}
	}
	refuses(script+" 1.0", "usage")
	refuses(script+" v2.0.0", "usage")
	refuses("touch new; trap 'rm new' EXIT; "+script+" "+version, "uncommitted changes")

	_, push, _ := strings.Cut(w.sh(t, "a clone", script+" "+version, "git push"), "To publish it:")
	refuses(script+" "+version, "exists")
	w.sh(t, "a clone", push)
	w.env = append(w.env, "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+w.dir+"/origin.insteadOf", "GIT_CONFIG_VALUE_0=https://"+module)

	engines := strings.Fields(w.sh(t, "a clone", "ls engines", "docker", "kubernetes"))
	for _, name := range engines {
		// Development goes on with the checkout.
		w.sh(t, "a clone/engines/"+name, "GOWORK=off go list -m "+module, version+" => ../..")
	}
	w.sh(t, ".", `rm -rf "a clone"; git clone -q -b `+version+` origin tagged`)

	for _, name := range engines {
		t.Run("engine "+name, func(t *testing.T) {
			// -n resolves and verifies every module, and compiles nothing.
			w.sh(t, ".", "go install -n "+module+"/engines/"+name+"@"+version+" 2>plan || { tail plan; exit 1; }")
			// Only here does the engine's own go.sum count.
			w.sh(t, "tagged/engines/"+name, "GOWORK=off go list -deps -f '{{.Module}}' . | sort -u", module+" "+version+"\n")
		})
	}

	w.write(t, "user/readme/readme_test.go", find(t, "README.md", "(?s)```go\n(.*?)```"))
	w.sh(t, "user", "go mod init example.com/user\n"+find(t, "README.md", `(?m)^(?:\$ )?(go get -tool .*)`)+"\ngo mod tidy")
	w.sh(t, "user", "go list -m "+module, module+" "+version+"\n")

	t.Run("README", func(t *testing.T) {
		w.sh(t, "user", "go generate ./readme; go test -v ./readme", "dist.nodes 3", "--- PASS: Test")
	})

	t.Run("embedded nodes", func(t *testing.T) {
		if err := os.CopyFS(filepath.Join(w.dir, "user", "embedded"), os.DirFS(checkout+"/testdata/embedded")); err != nil {
			t.Fatal(err)
		}
		w.sh(t, "user", "go tool distgen ./embedded; go mod tidy; DIST_SIMULATE=on go test -v -run=Partition ./embedded", "--- PASS: TestNothingCrossesAPartition")
	})

	t.Run("simulate", func(t *testing.T) {
		if err := os.CopyFS(filepath.Join(w.dir, "shop"), os.DirFS(checkout+"/e2e/guide/testdata/shop")); err != nil {
			t.Fatal(err)
		}
		w.sh(t, ".", `GOBIN="$PWD/bin" go install `+module+"/cmd/distkit@"+version)
		w.sh(t, "shop", "go mod init example.com/shop; cp go.mod ../shop.mod")
		// The module has the flake that the README shows.
		w.sh(t, "shop", `PATH="$PWD/../bin:$PATH" distkit simulate -for=1m ./... || echo "status $?"`,
			"a ticket was sold twice", "it needs a goroutine that yields", "replay: distkit simulate", "status 1")
		w.sh(t, "shop", "cmp go.mod ../shop.mod; test ! -e go.sum")

		if runtime.GOARCH != "amd64" {
			return // only that has the race detector in simulation
		}
		if err := os.CopyFS(filepath.Join(w.dir, "racy"), os.DirFS("testdata/racy")); err != nil {
			t.Fatal(err)
		}
		w.sh(t, "racy", `go mod init example.com/racy; PATH="$PWD/../bin:$PATH" distkit simulate -race ./... || echo "status $?"`,
			"TestUnlocked", "data race", "replay: distkit simulate", "found a failure in 1 test: 2 tests simulated", "status 1")
	})

	t.Run("sweep without tools", func(t *testing.T) {
		if err := os.CopyFS(filepath.Join(w.dir, "sweep"), os.DirFS("testdata/sweep")); err != nil {
			t.Fatal(err)
		}
		out := w.sh(t, "sweep", "go mod init example.com/sweep; go mod tidy; ! go test", "the key was claimed twice", "report: ")
		_, report, _ := strings.Cut(out, "report: ")
		report, _, _ = strings.Cut(report, "\n")
		w.sh(t, "sweep", report, "report.html")
	})

	t.Run("container", func(t *testing.T) {
		if out, err := w.try(".", "docker version"); err != nil {
			t.Skipf("needs a Docker daemon: %v\n%s", err, out)
		}
		if err := os.CopyFS(filepath.Join(w.dir, "user", "container"), os.DirFS("testdata/container")); err != nil {
			t.Fatal(err)
		}
		w.sh(t, "user/container", "CGO_ENABLED=0 go build -o hello ./server; go generate; go test -v", "--- PASS: TestHello")
		// The user's go.mod does not name the engine, so dist has chosen its version.
		want := []string{fmt.Sprintf("%s/engines/docker@%s with dist@%[2]s", module, version)}
		if got := builtEngines(filepath.Join(w.dir, "cache")); !slices.Equal(got, want) {
			t.Errorf("built %q, want %q", got, want)
		}
	})
}

// builtEngines describes the engines in a cache directory.
func builtEngines(cache string) (found []string) {
	filepath.WalkDir(cache, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil
		}
		if info, err := buildinfo.ReadFile(path); err == nil && strings.HasPrefix(info.Path, module+"/engines/") {
			for _, dep := range info.Deps {
				if dep.Path == module {
					found = append(found, fmt.Sprintf("%s@%s with dist@%s", info.Main.Path, info.Main.Version, cmp.Or(dep.Replace, dep).Version))
				}
			}
		}
		return nil
	})
	return slices.Compact(found)
}
