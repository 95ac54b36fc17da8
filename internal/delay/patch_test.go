package delay

import (
	"go/ast"
	"go/format"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const store = `package store

import "sync"

type Store struct {
	mu sync.Mutex
	n  int
}

func (s *Store) Get() int {
	s.mu.Lock() // it is shared
	defer s.mu.Unlock()
	return s.n
}

func (s *Store) Put(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.n = n
}

func (s *Store) Peek() int { s.mu.Lock(); defer s.mu.Unlock(); return s.n }

func serve(in, out chan int, time int) int {
again:
	for n := range in {
		select {
		case out <- n:
		case <-in:
			continue again
		}
		if m := <-in; m > time {
			go func() {
				close(out)
			}()
		}
	}
	switch time {
	case 0:
		fallthrough
	case 1:
		return 1
	default:
		panic(<-in)
	}
}
`

func fileOf(t *testing.T, text string) *File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "a store.go")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := ReadFile(path, path)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func lineOf(text, part string) int {
	before, _, _ := strings.Cut(text, part)
	return 1 + strings.Count(before, "\n")
}

func TestGapsAt(t *testing.T) {
	f := fileOf(t, store)
	for _, test := range []struct {
		operation string
		isAfter   bool
		follows   string // the line after which the sleep is inserted; "" for none
		keyword   string
	}{
		{"s.mu.Lock() //", false, "Get() int", ""},
		{"s.mu.Lock() //", true, "s.mu.Lock() //", ""},
		{"defer s.mu.Unlock()", true, "s.mu.Lock() //", "defer "},
		{"defer s.mu.Unlock()", false, "defer s.mu.Unlock()", "defer "},
		{"return s.n", true, "Get() int", "defer "},
		{"}\n\nfunc (s *Store) Peek", true, "Put(n int)", "defer "},
		{"}\n\nfunc (s *Store) Peek", false, "s.n = n", ""},
		{"Peek()", false, "", ""},
		{"select {", false, "range in", ""},
		{"case out <- n", true, "case out <- n", ""},
		{"m := <-in", true, "m := <-in", ""},
		{"close(out)", false, "go func()", ""},
	} {
		gaps := f.GapsAt(lineOf(store, test.operation), test.isAfter)
		if (gaps == nil) != (test.follows == "") {
			t.Errorf("%+v: got %d gaps", test, len(gaps))
		} else if gaps != nil && (f.line(gaps[0].at) != lineOf(store, test.follows) || gaps[0].keyword() != test.keyword) {
			t.Errorf("%+v: got %v", test, Patch{{Gap: gaps[0]}})
		}
	}
}

// checkTypes fails unless a text compiles.
func checkTypes(t *testing.T, imports types.Importer, text []byte) {
	t.Helper()
	files := token.NewFileSet()
	syntax, err := parser.ParseFile(files, "store.go", text, 0)
	if err == nil {
		_, err = (&types.Config{Importer: imports}).Check("store", files, []*ast.File{syntax}, nil)
	}
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
}

// A sleep with every condition, at every gap, in files as people save them.
func TestPatchesApplyAndCompile(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	imports := importer.Default()
	for name, text := range map[string]string{
		"usual": store, "CRLF": strings.ReplaceAll(store, "\n", "\r\n"), "no last newline": strings.TrimSpace(store), "BOM": "\ufeff" + store,
	} {
		f := fileOf(t, text)
		var patch Patch
		for _, g := range f.gapsWhere(func(Gap) bool { return true }) {
			patch = append(patch, Sleep{Gap: g, Length: time.Millisecond}, Sleep{g.deferred(), time.Second, "example.com/store.serve.func1", 2})
		}
		apply := exec.Command("git", "apply")
		apply.Dir, apply.Stdin = filepath.Dir(f.Path), strings.NewReader(string(patch.Diff(filepath.Base)))
		if out, err := apply.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s%s", name, err, out, patch.Diff(filepath.Base))
		}
		patched, _ := os.ReadFile(f.Path)
		checkTypes(t, imports, patched)
		if formatted, _ := format.Source(patched); name == "usual" && string(formatted) != string(patched) {
			t.Errorf("gofmt would change this:\n%s", patched)
		}
		var tried []string
		for line := range strings.Lines(string(patch.Edits()[f.Path])) {
			if !strings.HasPrefix(line, "//line ") {
				tried = append(tried, strings.Fields(line)...)
			}
		}
		if !slices.Equal(tried, strings.Fields(string(patched))) {
			t.Errorf("%s: dist tries another text than the patch gives:\n%s", name, patch.Edits()[f.Path])
		}
	}
}

func TestSimplePatchIsOneLine(t *testing.T) {
	const text = "package a\n\nimport \"time\"\n\nfunc f(c chan time.Time) {\n\t<-c\n}\n"
	patch := Patch{{Gap: fileOf(t, text).GapsAt(6, false)[0], Length: 20 * time.Millisecond}}
	const want = "--- a/a store.go\t\n+++ b/a store.go\t\n@@ -3,5 +3,6 @@\n import \"time\"\n \n func f(c chan time.Time) {\n+\ttime.Sleep(20 * time.Millisecond)\n \t<-c\n }\n"
	if got := string(patch.Diff(filepath.Base)); got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestSitesSurviveEditsElsewhere(t *testing.T) {
	idsOf := func(text string) (ids []uint32) {
		for _, s := range fileOf(t, text).sites("store", make(map[string]int)) {
			ids = append(ids, s.ID)
		}
		return ids
	}
	before := idsOf(store)
	after := idsOf(strings.Replace(store, "\ts.n = n\n", "\t// More.\n\ts.n = n\n\ts.n++\n", 1))
	if len(before) < 10 || !slices.Equal(before, after) || len(slices.Compact(slices.Sorted(slices.Values(before)))) != len(before) {
		t.Errorf("got %v, and after an edit %v", before, after)
	}
}

func TestFunctionInATrace(t *testing.T) {
	for function, want := range map[string]string{
		"example.com/kv.TestPut":                    ".TestPut(",
		"example.com/kv.(*Store).run":               ".(*Store).run(",
		"example.com/kv.TestPut.(*Store).Put.func1": ".(*Store).Put.func1(",
		"example.com/kv.(*Cache[...]).run.func2.1":  ".(*Cache[...]).run.func2.1(",
	} {
		if got := inTrace(function); got != want {
			t.Errorf("%s: got %s", function, got)
		}
	}
}
