package podsearch

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
)

// fakeDir has contents by name. An empty file is listed, and gone when it is read.
type fakeDir map[string]string

func (d fakeDir) list(context.Context) ([]string, error) { return slices.Sorted(maps.Keys(d)), nil }

func (d fakeDir) read(_ context.Context, name string) ([]byte, error) {
	if d[name] == "" {
		return nil, fs.ErrNotExist
	}
	return []byte(d[name]), nil
}

func TestMirror(t *testing.T) {
	plan := faultplan.File{Plan: faultplan.Plan{Seed: 1}, Tries: 1}.Format()
	result := fmt.Sprintf(`{"version": 1, "id": "a", "package": "m", "test": "T", "failures": [{"plan": %s, "artifacts": "failed"}]}`, plan)
	from := fakeDir{
		"s/search.json": result, "failed/discarded.log": "", "failed/events.jsonl": "events",
		"excused/events.jsonl": "not needed", "failed/../../outside": "not allowed", "../search.json": result,
	}
	dir := t.TempDir()
	m := &mirror{from: from, to: filepath.Join(dir, "to")}
	if err := m.update(t.Context()); err != nil {
		t.Fatal(err)
	}
	from["s/search.json"] = "{"
	if err := m.update(t.Context()); err == nil {
		t.Error("a damaged result was accepted")
	}

	got := make(map[string]string)
	fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		if data, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			got[name] = string(data)
		}
		return nil
	})
	if want := map[string]string{"to/s/search.json": result, "to/failed/events.jsonl": "events"}; !maps.Equal(got, want) {
		t.Errorf("copied %q, want %q", got, want)
	}
}
