package program

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

func mustDo(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// tree lists what is in a directory: name, mode, and contents or target.
func tree(t *testing.T, dir string) (lines []string) {
	mustDo(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		text, err := os.Readlink(path)
		if err != nil {
			data, _ := os.ReadFile(path) // a directory has none
			text = string(data)
		}
		lines = append(lines, strings.TrimSpace(fmt.Sprintf(".%s %v %s", path[len(dir):], info.Mode(), text)))
		return nil
	}))
	return lines
}

func TestCopy(t *testing.T) {
	from := buildtest.Module(t, map[string]string{"seed/run": "{{run", "seed/sub/key": "hidden", "seed/templated": "hidden", "key": "key"})
	in := func(name string) string { return filepath.Join(from, name) }
	mustDo(t, os.Chmod(in("seed/run"), 0o777), os.Chmod(in("key"), 0o400), os.Chmod(in("seed/sub"), 0o775), os.Mkdir(in("seed/empty"), 0o500),
		os.Symlink("nowhere", in("seed/link")), os.Symlink("seed", in("alias")))
	e, s := newEngine(t), spec(t, "", func(p *config.Program) {
		p.Copy = map[string]string{".": in("alias"), "sub/key": in("key")}
		p.Texts = map[string]string{"templated": "{{.Name}}"}
	})
	want := []string{
		". drwx------", "./empty drwx------", "./link Lrwxrwxrwx nowhere", "./run -rwxr-xr-x {{run",
		"./sub drwxr-xr-x", "./sub/key -r-------- key", "./templated -rw------- node-1",
	}
	prepare := func() {
		t.Helper()
		mustDo(t, Prepare(t.Context(), e, s))
		if got := tree(t, s.node().Dir); !slices.Equal(got, want) {
			t.Errorf("Keep=%t:\ngot  %q\nwant %q", s.Keep, got, want)
		}
	}
	prepare()
	mustDo(t, os.WriteFile(filepath.Join(s.node().Dir, "run"), []byte("edited"), 0), os.RemoveAll(filepath.Join(s.node().Dir, "sub")))
	s.Keep, want[3] = true, "./run -rwxr-xr-x edited"
	prepare()
	s.Keep, want[3] = false, "./run -rwxr-xr-x {{run"
	prepare()
}

func TestCopyIsInput(t *testing.T) {
	from := buildtest.Module(t, map[string]string{"sub/a": "1"})
	a := filepath.Join(from, "sub", "a")
	p := &config.Program{Name: "db", Command: []string{"sh"}, Copy: map[string]string{"seed": from}}
	last := mustBuild(t, p, gobuild.Options{})
	for _, input := range []string{from, filepath.Dir(a), a} {
		if !slices.Contains(last.Inputs, input) {
			t.Errorf("the inputs %q lack %s", last.Inputs, input)
		}
	}
	if again := mustBuild(t, p, gobuild.Options{}); again.Copied != last.Copied {
		t.Error("the fingerprint has changed, and the sources have not")
	}
	for what, change := range map[string]func() error{
		"an edit":    func() error { return os.WriteFile(a, []byte("22"), 0) },
		"a new mode": func() error { return os.Chmod(a, 0o700) },
		"a new file": func() error { return os.WriteFile(a+"b", nil, 0o600) },
	} {
		mustDo(t, change())
		x := mustBuild(t, p, gobuild.Options{})
		if x.Copied == last.Copied || x.Key != last.Key {
			t.Errorf("after %s: %+v, before: %+v", what, x, last)
		}
		last = x
	}
	mustDo(t, syscall.Mkfifo(filepath.Join(from, "pipe"), 0o600))
	_, err := Build(t.Context(), p, gobuild.Options{}, nil)
	buildtest.WantError(t, err, diagnostics.ConfigInvalid, "pipe is not a regular file")
}

func TestFilesOfUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can run a program as another user")
	}
	e, ctx := newEngine(t), t.Context()
	s := spec(t, "", func(p *config.Program) {
		p.User, p.Copy = "12:34", map[string]string{"seed": buildtest.Module(t, map[string]string{"sub/a": ""})}
	})
	root, err := e.Root()
	s.node().Dir = filepath.Join(root, "node-1")
	d, dirErr := s.Directory()
	mustDo(t, err, dirErr, Prepare(ctx, e, s), e.WriteFile(ctx, d, "new/dir/file", nil, 0o600))
	out, err := Exec(ctx, e, s, []string{"sh", "-c", "id -u; find . -type f -gid 34 | sort"})
	if want := "12\n./new/dir/file\n./seed/sub/a\n"; err != nil || string(out.Stdout) != want {
		t.Errorf("got %q, %q, %v; want %q", out.Stdout, out.Stderr, err, want)
	}
	if out, _ := Exec(ctx, e, s, []string{"find", ".", "!", "-uid", "12"}); len(out.Stdout) > 0 {
		t.Errorf("these are not the user's: %s", out.Stdout)
	}
}

func TestAccessLimits(t *testing.T) {
	e, s, ctx := newEngine(t), spec(t, "", nil), t.Context()
	d, err := s.Directory()
	mustDo(t, err)
	// Sparse files stand in for that much data.
	script := fmt.Sprintf("mkfifo pipe; truncate -s %d large /dev/stdout; exec sleep 1000", nodefiles.MaxSize+1)
	if _, err := Exec(ctx, e, s, []string{"sh", "-c", script}); !errors.Is(err, nodefiles.ErrTooLarge) {
		t.Errorf("a command that prints too much: %v", err)
	}
	for name, want := range map[string]string{"large": "limit of 256 MiB", "pipe": "not a regular file", ".": "not a regular file"} {
		if _, err := e.ReadFile(ctx, d, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ReadFile(%q): %v", name, err)
		}
	}
	if err := e.WriteFile(ctx, d, ".", nil, 0o600); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("WriteFile of a directory: %v", err)
	}
}
