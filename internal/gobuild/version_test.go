//go:build linux

package gobuild

import (
	"archive/zip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// published makes the go command fetch modules from one temporary directory, and cache them in another. modules maps
// "path@version" to the module's files.
func published(t testing.TB, modules map[string]map[string]string) (proxy string) {
	t.Helper()
	proxy = t.TempDir()
	for name, files := range modules {
		path, version, _ := strings.Cut(name, "@")
		dir := filepath.Join(proxy, path, "@v")
		buildtest.Write(t, dir, map[string]string{version + ".info": fmt.Sprintf(`{"Version":%q}`, version), version + ".mod": files["go.mod"]})
		list, err := os.OpenFile(filepath.Join(dir, "list"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(list, version)
		archive, err := os.Create(filepath.Join(dir, version+".zip"))
		if err != nil {
			t.Fatal(err)
		}
		z := zip.NewWriter(archive)
		for file, text := range files {
			w, err := z.Create(name + "/" + file)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprint(w, text)
		}
		if err := errors.Join(z.Close(), archive.Close(), list.Close()); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("GOPROXY", "file://"+proxy)
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -modcacherw") // or it could not be removed
	return proxy
}

// servers are two versions of a server, each with the library that was there at its time.
func servers() map[string]map[string]string {
	modules := map[string]map[string]string{}
	for _, v := range []string{"v1.0.0", "v1.1.0"} {
		modules["example.com/lib@"+v] = map[string]string{"go.mod": "module example.com/lib\n", "lib.go": "package lib\n\nconst Version = \"" + v + "\"\n"}
		modules["example.com/tag@"+v] = map[string]string{"go.mod": "module example.com/tag\n", "tag.go": "package tag\n\nconst Name = \"tagged\"\n"}
		modules["example.com/srv@"+v] = map[string]string{
			// go install refuses a module with such a line.
			"go.mod":      "module example.com/srv\n\ngo 1.21\n\nrequire (\n\texample.com/lib " + v + "\n\texample.com/tag " + v + "\n)\n\nreplace example.com/lib => ../lib\n",
			"cmd/main.go": "package main\n\nimport \"example.com/lib\"\n\nvar tagged = \"\"\n\nfunc main() { println(\"" + v + " with lib \" + lib.Version + tagged) }\n",
			"cmd/tag.go":  "//go:build special\n\npackage main\n\nimport \"example.com/tag\"\n\nfunc init() { tagged = \", \" + tag.Name }\n",
			"broken/b.go": "package main\n\nfunc main() { undefined() }\n",
			"srv.go":      "package srv\n",
		}
	}
	return modules
}

// TestModuleVersion builds two versions of a module side by side. Each gets its own version of a library, not the
// version that the tests' module uses.
func TestModuleVersion(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	proxy := published(t, servers())
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=vendor -modfile=other.mod")
	dir := buildtest.Module(t, map[string]string{
		"go.mod":     goMod + "\nrequire example.com/lib v1.1.0\n\nreplace example.com/lib => ./lib\n",
		"lib/go.mod": "module example.com/lib\n", "lib/lib.go": "package lib\n\nconst Version = \"ours\"\n",
	})
	o := Options{Dir: dir, Flags: Flags{Args: []string{"-tags=special", "-cover", "-covermode=atomic", "-mod=vendor", "-modfile=/other.mod"}}}
	build := func(version string) *Executable {
		t.Helper()
		return mustBuild(t, &config.Program{Name: "srv", Package: "example.com/srv/cmd@" + version}, o)
	}
	first, second := build("v1.0.0"), build("v1.1.0")
	for x, want := range map[*Executable]string{first: "v1.0.0 with lib v1.0.0, tagged", second: "v1.1.0 with lib v1.1.0, tagged"} {
		if got := says(t, x); got != want || len(x.Inputs) > 0 { // coverage would make it say more
			t.Errorf("it says %q, want %q; its inputs are %q", got, want, x.Inputs)
		}
	}

	// From now on there are neither modules nor a network.
	t.Setenv("GOPROXY", "off")
	for _, dir := range []string{proxy, os.Getenv("GOMODCACHE")} {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(first, build("v1.0.0")); diff != "" {
		t.Errorf("built again (-first +again):\n%s", diff)
	}
}

func TestModuleVersionErrors(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	published(t, servers())
	dir := buildtest.Module(t, files())
	for pkg, want := range map[string]struct {
		code  diagnostics.Code
		texts []string
	}{
		"example.com/srv/cmd@v1.0.7":    {diagnostics.ProgramVersion, []string{"example.com/srv/cmd@v1.0.7 cannot be fetched", "versions of example.com/srv: v1.0.0"}},
		"example.com/srv/cmd@v3.0.0":    {diagnostics.ProgramVersion, []string{"versions of example.com/srv: v1.0.0 v1.1.0"}},
		"example.com/srv/none@v1.0.0":   {diagnostics.ProgramVersion, []string{"does not contain package example.com/srv/none"}},
		"example.com/nowhere@v1.0.0":    {diagnostics.ProgramVersion, []string{"example.com/nowhere@v1.0.0"}},
		"example.com/srv@v1.0.0":        {diagnostics.ProgramBuild, []string{"example.com/srv is package srv, not main"}},
		"example.com/srv/broken@v1.0.0": {diagnostics.ProgramBuild, []string{"go build of example.com/srv/broken@v1.0.0 failed", "undefined: undefined", "built in an empty module, with the dependencies that v1.0.0 requires"}},
	} {
		_, err := Build(t.Context(), &config.Program{Name: "srv", Package: pkg}, Options{Dir: dir})
		buildtest.WantError(t, err, want.code, want.texts...)
	}
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	_, err := Build(t.Context(), &config.Program{Name: "srv", Package: "example.com/srv/cmd@v1.0.0"}, Options{Dir: dir})
	buildtest.WantError(t, err, diagnostics.ProgramVersion, "module lookup disabled by GOPROXY=off")
}

// TestModuleDirectives builds releases whose go.mod has directives that count only in a main module.
func TestModuleDirectives(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	modules := servers()
	modules["example.com/fork@v1.0.0"] = map[string]string{"go.mod": "module example.com/lib\n", "lib.go": "package lib\n\nconst Version, Added = \"fork\", \"added\"\n"}
	modules["example.com/mid@v1.0.0"] = map[string]string{"go.mod": "module example.com/mid\n\nrequire example.com/lib v1.1.0\n"}
	tests := []struct {
		name, gomod, prints string
		with                []string
		want                string           // what the program prints
		code                diagnostics.Code // or how the build fails
		texts               []string
	}{
		{name: "forked", gomod: "require example.com/lib v1.0.0\nreplace example.com/lib => example.com/fork v1.0.0", prints: "Added", want: "added"},
		{name: "unpublished", gomod: "require example.com/lib v0.0.0\nreplace example.com/lib v0.0.0 => example.com/lib v1.1.0", want: "v1.1.0"},
		{name: "other-version", gomod: "require example.com/lib v1.0.0\nreplace example.com/lib v1.1.0 => example.com/fork v1.0.0", want: "v1.0.0"},
		{name: "exclude", gomod: "require example.com/lib v1.0.0\nrequire example.com/mid v1.0.0\nexclude example.com/lib v1.1.0", want: "v1.0.0"},
		{name: "itself", gomod: "require example.com/lib v1.0.0\nreplace example.com/itself => example.com/fork v1.0.0", want: "v1.0.0"},
		{
			name: "overridden", gomod: "require example.com/lib v1.0.0\nreplace example.com/lib v1.0.0 => example.com/fork v1.0.0",
			with: []string{"example.com/lib=example.com/lib@v1.1.0"}, want: "v1.1.0",
		}, {
			name: "directory-differs", gomod: "require example.com/lib v1.0.0\nreplace example.com/lib => ../lib", prints: "Added",
			code: diagnostics.ProgramBuild, texts: []string{"undefined: lib.Added", "the likely cause", "replace example.com/lib => ../lib"},
		}, {
			name: "directory-only", gomod: "require example.com/lib v0.0.0\nreplace example.com/lib => ./lib",
			code: diagnostics.ProgramVersion, texts: []string{"the likely cause", "replace example.com/lib => ./lib"},
		}, {
			name: "fork-is-gone", gomod: "require example.com/lib v1.0.0\nreplace example.com/lib => example.com/gone v1.0.0",
			code: diagnostics.ProgramVersion, texts: []string{"were applied", "replace example.com/lib => example.com/gone v1.0.0"},
		},
	}
	for _, test := range tests {
		path := "example.com/" + test.name
		if test.prints == "" {
			test.prints = "Version"
		}
		modules[path+"@v1.0.0"] = map[string]string{
			"go.mod":      "module " + path + "\n\ngo 1.16\n\n" + test.gomod + "\n",
			"cmd/main.go": "package main\n\nimport \"example.com/lib\"\n\nfunc main() { println(lib." + test.prints + ") }\n",
		}
	}
	published(t, modules)
	dir := buildtest.Module(t, files())
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p, o := &config.Program{Name: "srv", Package: "example.com/" + test.name + "/cmd@v1.0.0"}, Options{Dir: dir, With: test.with}
			if test.code != "" {
				_, err := Build(t.Context(), p, o)
				buildtest.WantError(t, err, test.code, test.texts...)
			} else if got := says(t, mustBuild(t, p, o)); got != test.want {
				t.Errorf("it says %q, want %q", got, test.want)
			}
		})
	}

	t.Setenv("GOPROXY", "off") // the module itself is in the cache by now
	_, err := Build(t.Context(), &config.Program{Name: "srv", Package: "example.com/directory-only/cmd@v1.0.0"}, Options{Dir: dir})
	buildtest.WantError(t, err, diagnostics.ProgramVersion, "GOPROXY=off")
	if strings.Contains(buildtest.Explain(err), "likely cause") {
		t.Errorf("offline, a directive is blamed:\n%s", buildtest.Explain(err))
	}
}

// TestVersionTogether runs several builds of the same version at once, after a killed build has left its sources behind.
func TestVersionTogether(t *testing.T) {
	testenv.NeedExtended(t)
	builds := buildtest.OwnCache(t)
	published(t, servers())
	p, o := &config.Program{Name: "srv", Package: "example.com/srv/cmd@v1.0.0"}, Options{Dir: buildtest.Module(t, files())}
	gob, err := LookPath("go", "", os.Environ())
	if err != nil {
		t.Fatal(err)
	}
	b := &Builder{Program: p, Options: new(o), Go: gob, shared: true}
	if err := b.ResolveFlags(t.Context()); err != nil {
		t.Fatal(err)
	}
	dir, err := b.dir()
	if err != nil || !strings.HasPrefix(dir, builds) {
		t.Fatal(dir, err)
	}
	buildtest.Write(t, dir, map[string]string{"tree-1/go.mod": "module left\n"})
	var wg sync.WaitGroup
	paths := make([]string, 3)
	for i := range paths {
		wg.Go(func() {
			x, err := Build(t.Context(), p, o)
			if err != nil {
				t.Error(buildtest.Explain(err))
				return
			}
			paths[i] = x.Path
		})
	}
	wg.Wait()
	if len(slices.Compact(paths)) != 1 {
		t.Errorf("built as %q", paths)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "tree*")); len(left) > 0 {
		t.Errorf("left are %q", left)
	}
}
