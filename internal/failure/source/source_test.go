//go:build unix

package source

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

const checks = `func check(t *testing.T) {
	err := put()
	require.NoError(t, err)
	err = get()
	if err != nil {
		t.Fatal(err)
	}
	if lost {
		t.Fatal("bad // or worse")
	} else if stale {
		t.Fatal("bad // or worse")
	}
	got, _ := read("a")
	require.Equal(t, 1, got, "got = ")
	verify(t)
	verify(t)
}`

// statements returns the Statement of each check in a text.
func statements(text string) (all []string) {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.Contains(line, "t.Fatal") || strings.Contains(line, "(t,") || strings.Contains(line, "(t)") {
			all = append(all, Statement(lines, i+1))
		}
	}
	return all
}

// Saved plans have these texts, so they must not change.
func TestStatement(t *testing.T) {
	want := []string{
		`err = put() … require.NoError(t, err)`,
		`err = get() … if err != nil { … t.Fatal(err)`,
		`if lost { … t.Fatal("bad // or worse")`,
		`} else if stale { … t.Fatal("bad // or worse")`,
		`got, _ = read("a") … require.Equal(t, 1, got, "got = ")`,
		`verify(t)`,
		`verify(t) #2`,
	}
	for name, edited := range map[string]string{
		"as it is":          checks,
		"CRLF":              strings.ReplaceAll(checks, "\n", "\r\n"),
		"comments":          strings.ReplaceAll(checks, "\n", " // known\n\n// if only\n"),
		"spaces":            strings.ReplaceAll(checks, "\t", "    "),
		"a log line":        strings.ReplaceAll(checks, "\t\tt.Fatal", "\t\tlog.Print()\n\t\tt.Fatal"),
		"no gofmt":          strings.ReplaceAll(checks, "\t\tt.Fatal", "log.Print()\nif a { b() }\nif c {\nd()\n}\n\t\tt.Fatal"),
		"another check":     strings.Replace(checks, "err := put()", "err := open()\n\trequire.NoError(t, err)\n\terr = put()", 1),
		"a function before": checks + "\n" + checks,
	} {
		if got := statements(edited); !slices.Equal(got[len(got)-len(want):], want) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestDeferredCallHasNoStatement(t *testing.T) {
	lines := []string{"\treturn", "})"}
	if got := Statement(lines, 1) + Statement(lines, 2); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestFind(t *testing.T) {
	root := filepath.Join(t.TempDir(), "a repository")
	files := fstest.MapFS{"e2e/go.mod": {Data: []byte("module example.com/tests\n")}, "kv/go.mod": {Data: []byte("// kv\nmodule \"example.com/kv\"\n")}}
	for _, name := range []string{".git/HEAD", "e2e/a/a_test.go", "kv/main.go", "a/src/main.rs", "a/src/lib.rs", "b/src/lib.rs"} {
		files[name] = new(fstest.MapFile)
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	tree := newTree(filepath.Join(root, "e2e/a"))
	for file, want := range map[string]string{
		root + "/kv/main.go":            "kv/main.go",
		"example.com/tests/a/a_test.go": "e2e/a/a_test.go",
		"/another/checkout/a_test.go":   "e2e/a/a_test.go",
		"example.com/kv/main.go":        "kv/main.go",
		"example.com/kv@v0.0.0/main.go": "kv/main.go",
		"example.com/kv@v1.2.0/main.go": "",
		"example.org/other/main.go":     "",
		"src/main.rs":                   "a/src/main.rs",
		"src/lib.rs":                    "",
		"":                              "",
	} {
		if got := strings.TrimPrefix(tree.find(file), root+"/"); got != want {
			t.Errorf("%q is found at %q, want %q", file, got, want)
		}
	}
}

func TestEditedFileIsNotRead(t *testing.T) {
	for modified, want := range map[time.Time]int{began.Add(-time.Hour): 2, time.Now(): 0} {
		file := filepath.Join(t.TempDir(), "a.go")
		if err := errors.Join(os.WriteFile(file, []byte("a\nb"), 0o600), os.Chtimes(file, modified, modified)); err != nil {
			t.Fatal(err)
		}
		if got := Lines(file); len(got) != want {
			t.Errorf("modified %v after the start: got %q", modified.Sub(began), got)
		}
	}
}
