package generator

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	modpath "golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"github.com/distkit/dist/internal/testenv"
)

// asUTF16 is a file as PowerShell writes it.
func asUTF16(text string) string {
	out := []byte("\xff\xfe")
	for _, u := range utf16.Encode([]rune(text)) {
		out = append(out, byte(u), byte(u>>8))
	}
	return string(out)
}

// TestUnread covers packages with a bootstrap whose tests, or whose imports on the way to package dist, cannot be read. Each is
// reported as a mistake, and no bootstrap is removed.
func TestUnread(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const (
		uses    = "package p\n\nimport (\n\t\"testing\"\n\n\t\"github.com/distkit/dist\"\n)\n\n//dist:nodes=3\nfunc TestA(t *testing.T) { dist.Require(t) }\n"
		helped  = "package p\n\nimport (\n\t\"testing\"\n\n\t\"example.com/m/HELPER\"\n)\n\nfunc TestA(t *testing.T) { helper.Start(t) }\n"
		helper  = "package helper\n\nimport (\n\t\"testing\"\n\n\t\"github.com/distkit/dist\"\n)\n\nfunc Start(t *testing.T) { dist.Require(t, dist.Nodes(3)) }\n"
		working = "<<<<<<< HEAD\n=======\n>>>>>>> topic\n"
	)
	imports := func(dir string) string { return strings.ReplaceAll(helped, "HELPER", dir) }
	tests := []struct {
		name  string
		files map[string]string
		want  string // of the mistakes
	}{
		{"utf16", map[string]string{"a_test.go": asUTF16(uses)}, "utf16/a_test.go:1:1: the file is UTF-16; save it as UTF-8"},
		{"utf16nomark", map[string]string{"a_test.go": asUTF16(uses)[2:]}, "utf16nomark/a_test.go:1:1: the file is UTF-16; save it as UTF-8"},
		{"latin1", map[string]string{"a_test.go": strings.Replace(uses, "//dist", "// Gr\xfc\xdfe\n//dist", 1)}, "latin1/a_test.go:9:6: the file is not UTF-8; save it as UTF-8"},
		{"oldmac", map[string]string{"a_test.go": strings.ReplaceAll("// Tests\n"+uses, "\n", "\r")}, "oldmac/a_test.go:1:"},
		{"empty", map[string]string{"a_test.go": ""}, "empty/a_test.go:1:1: "},
		{"cut", map[string]string{"a_test.go": uses[:strings.Index(uses, "github")]}, "cut/a_test.go:6:2: "},
		{"cutline", map[string]string{"a_test.go": "package p\n\nimport \"testing\"\n"}, "cutline/a_test.go:3:8: "},
		{"cutbody", map[string]string{"a_test.go": uses[:strings.Index(uses, "//dist")]}, "cutbody/a_test.go:"},
		{"conflict", map[string]string{"a_test.go": strings.Replace(imports("whole"), "import", working+"import", 1)}, "conflict/a_test.go:3:1: "},
		{"utf16helper", map[string]string{"a_test.go": imports("utf16helper/helper"), "helper/helper.go": asUTF16(helper)}, "utf16helper/helper/helper.go:1:1: the file is UTF-16; save it as UTF-8"},
		{"conflicthelper", map[string]string{"a_test.go": imports("conflicthelper/helper"), "helper/helper.go": working + helper}, "conflicthelper/helper/helper.go:1:1: "},
		{"nohelper", map[string]string{"a_test.go": imports("nohelper/helper")}, "nohelper/a_test.go:6:2: "},
	}
	dir := t.TempDir()
	addStubModule(t, dir)
	write(t, filepath.Join(dir, "whole", "helper.go"), []byte(helper))
	for _, test := range tests {
		for name, text := range test.files {
			write(t, filepath.Join(dir, test.name, name), []byte(text))
		}
		write(t, filepath.Join(dir, test.name, "dist_gen_test.go"), []byte(buildLine+"\n\n"+headerLine+"\n\npackage p\n"))
	}
	want := []string{}
	for _, test := range tests {
		want = append(want, test.want)
	}
	// A dangling link, a link to a directory, which is not a test file, and an unreadable file, which root can still read.
	write(t, filepath.Join(dir, "link", "dist_gen_test.go"), []byte(buildLine+"\n\n"+headerLine+"\n\npackage p\n"))
	if os.Symlink("nothing", filepath.Join(dir, "link", "a_test.go")) == nil && os.Symlink("..", filepath.Join(dir, "whole", "dir_test.go")) == nil {
		want = append(want, "link/a_test.go: cannot be read: ")
	}
	if os.Getuid() > 0 {
		write(t, filepath.Join(dir, "secret", "a_test.go"), []byte(uses))
		write(t, filepath.Join(dir, "secret", "dist_gen_test.go"), []byte(buildLine+"\n\n"+headerLine+"\n\npackage p\n"))
		if err := os.Chmod(filepath.Join(dir, "secret", "a_test.go"), 0); err != nil {
			t.Fatal(err)
		}
		want = append(want, "secret/a_test.go: cannot be read: ")
	}

	pkgs, err := Generate(t.Context(), Options{Dir: dir, Env: hermeticEnv(), Lenient: true, Patterns: []string{"./..."}})
	for _, p := range pkgs {
		t.Errorf("%s is taken for a package without a mistake: %d tests, %d files", relative(dir, p.Dir), len(p.Tests), len(p.Files))
	}
	var mistakes Errors
	if !errors.As(err, &mistakes) {
		t.Fatalf("Generate: %v", err)
	}
	var got []string
	for _, e := range mistakes {
		got = append(got, filepath.ToSlash(e.Pos.Filename)+strings.TrimPrefix(e.Error(), e.Pos.Filename))
	}
	for _, w := range want {
		if !slices.ContainsFunc(got, func(g string) bool { return strings.HasPrefix(g, w) }) {
			t.Errorf("no mistake begins with %q", w)
		}
	}
	if t.Failed() {
		t.Logf("mistakes:\n%s", strings.Join(got, "\n"))
	}
}

// TestNotDownloaded covers a helper in a module that has not been downloaded yet. The bootstrap is correct, and is kept.
func TestNotDownloaded(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	addStubModule(t, dir)
	const gomod = "module example.com/m\n\ngo 1.26.0\n\nrequire (\n\tgithub.com/distkit/dist v0.0.0\n\texample.org/testkit v1.0.0\n)\n\nreplace github.com/distkit/dist => ./.dist\n"
	write(t, filepath.Join(dir, "go.mod"), []byte(gomod))
	write(t, filepath.Join(dir, "a", "a_test.go"), []byte("package a\n\nimport (\n\t\"testing\"\n\n\t\"example.org/testkit\"\n)\n\nfunc TestA(t *testing.T) { testkit.Start(t) }\n"))
	write(t, filepath.Join(dir, "a", "dist_gen_test.go"), []byte(buildLine+"\n\n"+headerLine+"\n\npackage a\n"))

	// A proxy is a directory with the files that go mod download asks for.
	proxy := t.TempDir()
	versions := filepath.Join(proxy, "example.org", "testkit", "@v")
	const theirs = "module example.org/testkit\n\ngo 1.26.0\n\nrequire github.com/distkit/dist v0.0.0\n"
	write(t, filepath.Join(versions, "v1.0.0.mod"), []byte(theirs))
	write(t, filepath.Join(versions, "v1.0.0.info"), []byte(`{"Version":"v1.0.0"}`))
	source := t.TempDir()
	write(t, filepath.Join(source, "go.mod"), []byte(theirs))
	write(t, filepath.Join(source, "testkit.go"), []byte("package testkit\n\nimport (\n\t\"testing\"\n\n\t\"github.com/distkit/dist\"\n)\n\nfunc Start(t *testing.T) { dist.Require(t, dist.Nodes(3)) }\n"))
	archive, err := os.Create(filepath.Join(versions, "v1.0.0.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	if err := zip.CreateFromDir(archive, modpath.Version{Path: "example.org/testkit", Version: "v1.0.0"}, source); err != nil {
		t.Fatal(err)
	}

	env := append(hermeticEnv(), "GOFLAGS=-mod=mod -modcacherw", "GOSUMDB=off", "GOMODCACHE="+t.TempDir(),
		"GOPROXY=file://"+filepath.ToSlash(proxy))
	pkgs, err := Generate(t.Context(), Options{Dir: dir, Env: env, Patterns: []string{"./..."}})
	if err != nil || len(pkgs) != 1 || len(pkgs[0].Tests) != 1 || pkgs[0].Tests[0].Requirement.Nodes != 3 {
		t.Fatalf("found %+v (%v), want one package with a test that needs 3 nodes", pkgs, err)
	}
	if f := pkgs[0].Files; len(f) != 1 || f[0].New == nil {
		t.Errorf("the bootstrap is to be removed: %+v", f)
	}

	// A go.mod with merge markers cannot be read, so the go command's error ends the whole run.
	write(t, filepath.Join(dir, "go.mod"), []byte("<<<<<<< HEAD\n"+gomod))
	if pkgs, err := Generate(t.Context(), Options{Dir: dir, Env: env, Patterns: []string{"./..."}}); err == nil || len(pkgs) > 0 {
		t.Errorf("with a broken go.mod: found %+v (%v)", pkgs, err)
	}
}
