package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// A workshop builds and runs the tests of systems, in a temporary directory. It is safe for concurrent use.
type workshop struct {
	options
	root string // of the working tree
	dir  string

	mu    sync.Mutex
	built map[build]binary
}

// A build is a system with the dist of a revision.
type build struct {
	system
	revision string // "" for the working tree
}

// A binary is a compiled test.
type binary struct {
	path string
	dir  string // in which it runs
}

func newWorkshop(ctx context.Context, o options) (*workshop, error) {
	root, err := command(ctx, ".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	if o.logs != "" {
		if err := os.MkdirAll(o.logs, 0o777); err != nil {
			return nil, err
		}
	}
	dir, err := os.MkdirTemp("", "systems-")
	return &workshop{options: o, root: root, dir: dir, built: make(map[build]binary)}, err
}

func (w *workshop) remove() { os.RemoveAll(w.dir) }

// outsideWorkspace lets the go command work on a module that is not the checkout's.
var outsideWorkspace = []string{"GOWORK=off", "GOFLAGS=-mod=mod"}

// command runs a program, and returns its output without the last newline.
func command(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), outsideWorkspace...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// binary returns the test of a build. It compiles that once, and runs it once, so that no search pays for a build.
func (w *workshop) binary(ctx context.Context, b build) (binary, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if test, ok := w.built[b]; ok {
		return test, nil
	}
	test, err := w.compile(ctx, b)
	if err != nil {
		return test, err
	}
	if !w.prove {
		if out, err := w.testCommand(ctx, test, subject{b.system, noBug}, b.test, 1).CombinedOutput(); err != nil {
			return test, fmt.Errorf("the correct system fails: %w\n%s", err, out)
		}
	}
	w.built[b] = test
	return test, nil
}

// compile copies a system to a module of its own. So every revision of dist instruments the same code, and treats it as a user's.
func (w *workshop) compile(ctx context.Context, b build) (test binary, err error) {
	dist, err := w.checkout(ctx, b.revision)
	if err != nil {
		return test, err
	}
	module, err := os.MkdirTemp(w.dir, "module-")
	if err != nil {
		return test, err
	}
	test = binary{path: module + ".test", dir: filepath.Join(module, b.name)}
	err = errors.Join(
		copyPackages(test.dir, b.dir),
		copyPackages(filepath.Join(module, "internal", "server"), systemOf(w.root, "server").dir),
		copyFile(filepath.Join(module, "go.sum"), filepath.Join(dist, "go.sum")),
	)
	if err != nil {
		return test, err
	}
	const path = "github.com/distkit/dist"
	for _, args := range [][]string{
		{"go", "mod", "init", copiedModule},
		{"go", "mod", "edit", "-require=" + path + "@v0.0.0", "-replace=" + path + "=" + dist, "-tool=" + path + "/cmd/distgen"},
		{"go", "mod", "tidy"},
		{"go", "tool", "distgen", "./" + b.name},
		{"go", "test", "-c", "-vet=off", "-o", test.path, "./" + b.name},
	} {
		if _, err := command(ctx, module, args...); err != nil {
			return test, err
		}
	}
	return test, nil
}

const copiedModule = "example.com/systems"

// copyPackages copies a tree without its bootstraps and observations, which an older dist may not understand.
func copyPackages(to, from string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o777)
		case strings.HasPrefix(d.Name(), "dist_gen"), d.Name() == "observe_test.go":
			return nil
		}
		return copyFile(filepath.Join(to, name), filepath.Join(from, name))
	})
}

func copyFile(to, from string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	text = bytes.TrimPrefix(text, []byte("//go:build systems"))
	text = bytes.ReplaceAll(text, []byte("github.com/distkit/dist/bench/systems"), []byte(copiedModule))
	return os.WriteFile(to, text, 0o666)
}

// checkout returns a directory with the files of a revision. It is kept, because Go's build cache depends on the path.
func (w *workshop) checkout(ctx context.Context, revision string) (string, error) {
	if revision == "" {
		return w.root, nil
	}
	commit, err := command(ctx, w.root, "git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "distkit-systems", commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o777); err != nil {
		return "", err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)
	archive := filepath.Join(w.dir, "revision.tar")
	if _, err := command(ctx, w.root, "git", "archive", "-o", archive, commit); err != nil {
		return "", err
	}
	if _, err := command(ctx, partial, "tar", "-xf", archive); err != nil {
		return "", err
	}
	if err := os.Rename(partial, dir); err != nil && !errors.Is(err, fs.ErrExist) { // another run may have been quicker
		return "", err
	}
	return dir, nil
}
