package testenv

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReuseBinaries(t *testing.T) {
	cache := t.TempDir()
	for _, run := range []struct{ key, finds, builds string }{
		{"a", "", "first"},
		{"b", "", "other"},
		{"a", "first", "second"},
		{"a", "second", "second"},
	} {
		file := filepath.Join(t.TempDir(), "kv.test")
		save := reuseBinaries(cache, run.key, filepath.Dir(file))
		if got, _ := os.ReadFile(file); string(got) != run.finds {
			t.Errorf("key %s: found %q, want %q", run.key, got, run.finds)
		}
		if err := os.WriteFile(file, []byte(run.builds), 0o755); err != nil {
			t.Fatal(err)
		}
		save()
	}
}
