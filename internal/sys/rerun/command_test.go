//go:build unix

package rerun

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestCommandLine(t *testing.T) {
	base := Command{Pattern: Pattern("TestA/b+"), Package: "example.com/p", Select: []string{"-ginkgo.focus= b$"}, Args: []string{"-n=3", "-name", "it's"}}
	got := base.With("A", "1").With("B", "two words").Untimed().String()
	want := `B='two words' A=1 go test -v -timeout=0 -run '^TestA$/^b\+$' example.com/p '-ginkgo.focus= b$' -args -n=3 -name 'it'\''s'`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestDistkitIsAToolOnlyWhereItIsListed(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"listed/go.mod":        {Data: []byte("module a\ntool " + distkitPath)},
		"listed/nested/go.mod": {Data: []byte("module b")},
		"work/go.work":         {Data: []byte("use ./c")},
		"work/c/go.mod":        {Data: []byte("module c")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for pkg, want := range map[string]string{"listed/pkg": "go tool distkit", "listed/nested/pkg": "go run -mod=mod " + distkitPath, "work/c": "go tool distkit"} {
		if got := distkitIn(filepath.Join(dir, pkg)); got != want {
			t.Errorf("in %s: got %q, want %q", pkg, got, want)
		}
	}
}
