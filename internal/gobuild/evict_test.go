//go:build linux

package gobuild

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/config"
)

func TestEvict(t *testing.T) {
	// These have a byte each, and so has the output of each build: 9 in all.
	executables := []struct {
		name, build string
		idle        time.Duration
	}{
		{"a", "y", 5 * minIdle},
		{"b", "own", 4 * minIdle},
		{"c", "z", 3 * minIdle},
		{"d", "y", 2 * minIdle},
		{"e", "own", minIdle / 2},
		{"f", "own", 0},
	}
	for name, tt := range map[string]struct {
		limit          int64
		pinned, locked string
		want           string
		wantSize       int64
	}{
		"within the limit":      {limit: 9, want: "abcdef", wantSize: 9},
		"the oldest first":      {limit: 7, want: "cdef", wantSize: 7},
		"a whole build":         {limit: 5, want: "def", wantSize: 5},
		"nothing recent":        {limit: 0, want: "ef", wantSize: 3},
		"not a pinned one":      {limit: 8, pinned: "a", want: "acdef", wantSize: 8},
		"nor its build":         {limit: 0, pinned: "a", want: "adef", wantSize: 6},
		"not a build that runs": {limit: 0, locked: "z", want: "cef", wantSize: 5},
	} {
		t.Run(name, func(t *testing.T) {
			all := t.TempDir()
			now := time.Now()
			paths := make(map[string]string)
			for _, x := range executables {
				build := filepath.Join(all, x.build)
				dir := filepath.Join(build, strings.Repeat(x.name, 32))
				paths[x.name] = filepath.Join(dir, "kv")
				err := errors.Join(writable(build), os.Mkdir(dir, 0o700),
					os.WriteFile(outputOf(build), []byte{1}, 0o600), os.WriteFile(paths[x.name], []byte{1}, 0o600))
				if err != nil {
					t.Fatal(err)
				}
				if x.name == tt.pinned {
					pin(paths[x.name])
				}
				os.Chtimes(dir, now, now.Add(-x.idle))
			}
			own := filepath.Join(all, "own")
			defer lockBuild(t, own)()
			if tt.locked != "" {
				defer lockBuild(t, filepath.Join(all, tt.locked))()
			}

			evict(own, tt.limit, now)

			left := ""
			for _, x := range executables {
				if _, err := os.Stat(paths[x.name]); err == nil {
					left += x.name
				}
				if _, err := os.Stat(filepath.Join(all, x.build, "lock")); err != nil {
					t.Error(err)
				}
			}
			if size := sizeOf(all); left != tt.want || size != tt.wantSize {
				t.Errorf("%s are left, with %d bytes; want %s, with %d", left, size, tt.want, tt.wantSize)
			}
		})
	}
}

func TestExecutableStaysWhileItsUserLives(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "kv-1")
	if err := errors.Join(writable(dir), os.WriteFile(outputOf(dir), []byte{1}, 0o600)); err != nil {
		t.Fatal(err)
	}
	b := &Builder{Program: &config.Program{Name: "kv"}}
	path, _, err := b.keep(dir)
	if err != nil {
		t.Fatal(err)
	}
	later := time.Now().Add(2 * keepBuilds)
	evict(dir, 0, later)
	prune(filepath.Dir(dir), later)
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
}
