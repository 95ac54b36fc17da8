//go:build linux

package gobuild

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// failing are the files of a module whose two packages have failpoints of the same name.
func failing() map[string]string {
	return map[string]string{
		"go.mod": goMod, "cmd/kv/main.go": failingMain,
		"store/store.go": "package store\n\nfunc Save() {\n\t// gofail: var beforeSave struct{}\n\tprintln(\"saved\")\n}\n",
	}
}

const failingMain = "package main\n\nimport \"example.com/kv/store\"\n\nfunc main() {\n\t// gofail: var atStart string\n\t// println(atStart)\n\n\t// gofail: var beforeSave struct{}\n\tstore.Save()\n}\n"

// saysWith returns what a program prints with failpoints set, up to the goroutines of a panic.
func saysWith(t *testing.T, x *Executable, failpoints string) string {
	t.Helper()
	cmd := exec.Command(x.Path)
	cmd.Env = append(os.Environ(), "GOFAIL_FAILPOINTS="+failpoints)
	out, _ := cmd.CombinedOutput()
	said, _, _ := strings.Cut(string(out), "\n\ngoroutine")
	return strings.TrimSpace(said)
}

// contents are all files below a directory.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := make(map[string]string)
	for _, name := range names(t, dir) {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			all[name] = string(text)
		}
	}
	return all
}

func TestFailpoints(t *testing.T) {
	testenv.NeedExtended(t)
	builds := buildtest.OwnCache(t)
	dir := buildtest.Module(t, failing())
	old(t, dir)
	before := contents(t, dir)
	p := &config.Program{Name: "kv", Package: "./cmd/kv"}
	bin, asked := watchedGo(t)
	o := Options{Dir: dir, Flags: Flags{Args: []string{"-cover", "-covermode=atomic"}}, Env: append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))}
	without := mustBuild(t, p, Options{Dir: dir})
	p.Failpoints = true
	with := mustBuild(t, p, o)
	for failpoints, want := range map[string]string{
		"":                                      "saved",
		`atStart=return("hello")`:               "hello\nsaved",
		"example.com/kv/store/beforeSave=panic": "panic: failpoint panic: {}",
	} {
		if got := saysWith(t, with, failpoints); got != want {
			t.Errorf("with the failpoints %q it says %q, want %q", failpoints, got, want)
		}
	}
	if got := saysWith(t, without, `atStart=return("hello")`); got != "saved" {
		t.Errorf("without failpoints it says %q", got)
	}
	if diff := cmp.Diff(before, contents(t, dir)); diff != "" {
		t.Errorf("the module has changed (-before +after):\n%s", diff)
	}
	if left, _ := filepath.Glob(filepath.Join(builds, "*", "tree*")); len(left) > 0 {
		t.Errorf("left are %q", left)
	}
	os.Remove(asked)
	if diff := cmp.Diff(with, mustBuild(t, p, o)); diff != "" {
		t.Errorf("built again (-first +again):\n%s", diff)
	}
	if text, err := os.ReadFile(asked); string(text) != "env\n" {
		t.Errorf("nothing has changed, and the go command was asked for %q, %v", text, err)
	}
}

func TestFailpointErrors(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	for name, test := range map[string]struct {
		save string
		code diagnostics.Code
		want string
	}{
		"no comment":     {"", diagnostics.ProgramFailpoints, "no package that is linked into the program has a comment such as // gofail: var beforeSave struct{}"},
		"a bad comment":  {"// gofail: var beforeSave", diagnostics.ProgramFailpoints, `malformed comment header "\t// gofail: var beforeSave`},
		"a bad type":     {"// gofail: var beforeSave nothing", diagnostics.ProgramBuild, "store/store.go:4:"},
		"does not build": {"undefined()\n\t// gofail: var beforeSave struct{}", diagnostics.ProgramBuild, "store/store.go:4:2: undefined: undefined"},
	} {
		t.Run(name, func(t *testing.T) {
			files := failing()
			files["cmd/kv/main.go"] = "package main\n\nimport \"example.com/kv/store\"\n\nfunc main() { store.Save() }\n"
			files["store/store.go"] = "package store\n\nfunc Save() {\n\t" + test.save + "\n}\n"
			_, err := Build(t.Context(), &config.Program{Name: "kv", Package: "./cmd/kv", Failpoints: true}, Options{Dir: buildtest.Module(t, files)})
			buildtest.WantError(t, err, test.code, test.want)
		})
	}
}

// TestGofailOfOurOwn has programs that import gofail's runtime themselves.
func TestGofailOfOurOwn(t *testing.T) {
	for version, want := range map[string]string{"v0.1.0": "", "v0.0.0-20190801230047-ad7f989257ca": "too old: go get go.etcd.io/gofail@v0.2.0"} {
		var p Package
		if err := json.Unmarshal([]byte(`{"ImportPath": "go.etcd.io/gofail/runtime", "Module": {"Version": "`+version+`"}}`), &p); err != nil {
			t.Fatal(err)
		}
		g := &gofailBuild{Builder: &Builder{Program: &config.Program{Name: "kv"}, Options: &Options{}}}
		path, err := g.runtime(t.Context(), []Package{p})
		if want != "" {
			buildtest.WantError(t, err, diagnostics.ProgramFailpoints, want)
		} else if path != p.ImportPath || err != nil {
			t.Errorf("%s: imported by %q, %v", version, path, err)
		}
	}
}

// TestFailpointsOfVersions covers failpoints in code from the module cache, and from a commit.
func TestFailpointsOfVersions(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	out, err := exec.Command("go", "env", "GOMODCACHE", "GOPROXY").Output()
	if err != nil {
		t.Fatal(err)
	}
	cache, others, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	modules := servers()
	for _, v := range []string{"v1.0.0", "v1.1.0"} {
		modules["example.com/lib@"+v]["lib.go"] += "\nfunc init() {\n\t// gofail: var inLib string\n\t// println(inLib)\n}\n"
		srv := modules["example.com/srv@"+v]
		srv["cmd/main.go"] = strings.Replace(srv["cmd/main.go"], "func main() {", "func main() {\n\t// gofail: var inMain string\n\t// println(inMain)\n\t", 1)
	}
	proxy := published(t, modules)
	// gofail comes from the module cache, or from another proxy the first time.
	t.Setenv("GOPROXY", "file://"+proxy+",file://"+filepath.Join(cache, "cache", "download")+","+others)
	files := failing()
	files["go.mod"] += "\nrequire (\n\texample.com/lib v1.1.0\n\texample.com/srv v1.0.0\n)\n"
	dir := buildtest.Module(t, files)
	tidy := exec.Command("go", "mod", "download", "all")
	tidy.Dir = dir
	if out, err := tidy.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	git(t, dir, "init", "-q")
	git(t, dir, "add", "-A")
	git(t, dir, "commit", "-qm", "first")
	inCache := filepath.Join(os.Getenv("GOMODCACHE"), "example.com")
	module, cached := contents(t, dir), contents(t, inCache)
	for pkg, want := range map[string]string{
		"example.com/srv/cmd@v1.0.0": "in lib\nin main\nv1.0.0 with lib v1.0.0",
		"example.com/srv/cmd":        "in lib\nin main\nv1.0.0 with lib v1.1.0", // as go.mod says
		"./cmd/kv@HEAD":              "hello\nsaved",
	} {
		x := mustBuild(t, &config.Program{Name: "kv", Package: pkg, Failpoints: true}, Options{Dir: dir})
		if got := saysWith(t, x, `inLib=return("in lib");inMain=return("in main");atStart=return("hello")`); got != want {
			t.Errorf("%s says %q, want %q", pkg, got, want)
		}
	}
	// Other sources can be built without downloading anything more.
	t.Setenv("GOPROXY", "off")
	buildtest.Write(t, dir, map[string]string{"store/more.go": "package store\n\nfunc init() { println(\"more\") }\n"})
	if got := saysWith(t, mustBuild(t, &config.Program{Name: "kv", Package: "./cmd/kv", Failpoints: true}, Options{Dir: dir}), ""); got != "more\nsaved" {
		t.Errorf("without a network it says %q", got)
	}
	os.Remove(filepath.Join(dir, "store", "more.go"))
	if diff := cmp.Diff(module, contents(t, dir)); diff != "" {
		t.Errorf("the module has changed (-before +after):\n%s", diff)
	}
	after := contents(t, inCache) // which has other versions, too
	maps.DeleteFunc(after, func(name, _ string) bool { _, ok := cached[name]; return !ok })
	if diff := cmp.Diff(cached, after); diff != "" {
		t.Errorf("the module cache has changed (-before +after):\n%s", diff)
	}
}
