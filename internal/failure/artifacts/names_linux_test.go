package artifacts_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/artifacts"
)

func TestNamesArePortable(t *testing.T) {
	var s artifacts.Store
	s.Of(t.TempDir(), "example.com/a:b")
	from := t.TempDir()
	want := []string{"_aux.c", "D/x", "d-2/x", "%22%3C%3E%7C%2A%3F%5C", "a%0D%0A%FF", "t%3A1/end%2E", "t%3A1-2/y", "ü ok/.keep", "end%20"}
	files := []string{"aux.c", "D/x", "d/x", `"<>|*?\`, "a\r\n\xff", "t%3A1/end.", "t:1/y", "ü ok/.keep", "end ", strings.Repeat(":", 255), strings.Repeat(":", 254)}
	for _, name := range files {
		os.MkdirAll(filepath.Join(from, filepath.Dir(name)), 0o700)
		if err := os.WriteFile(filepath.Join(from, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	long := strings.Repeat("x", 300)
	seen := make(map[string]bool)
	for _, test := range []string{"TestA/x", "TestA/X", "TestA/x", "NUL", long + "1" + long, long + "2" + long} {
		log, err := s.Write(test+".node-1.log", nil)
		if err != nil {
			t.Fatal(err)
		}
		dir, err := s.CopyDir(test+".node-1.dir", from)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{log, dir} {
			name := strings.ToLower(filepath.Base(path))
			if seen[name] || len(name) > 110 || !strings.Contains(name, ".node-1") || strings.HasPrefix(name, "nul.") || strings.Contains(path, ":") {
				t.Errorf("%.20s is kept as %s", test, path)
			}
			seen[name] = true
		}
		var got []string
		fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				got = append(got, name)
			}
			return err
		})
		if len(got) != len(files) || slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(got, name) }) {
			t.Fatalf("copied %q, want %q and two long names", got, want)
		}
	}
}
