package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// files are contents by path; "" removes the file.
type files map[string]string

const (
	nodeSource = `
type Node struct{ Name string; Next *Node }
func (*Node) Kill() error { return nil }
type Engine interface{ Start() *Node }
type Box[T any] struct{ Value T }
func (b Box[T]) Get() T { return b.Value }
`
	userSource = `package dist
import "github.com/distkit/dist/a"
const Limit = 1
func Use(*a.Node, a.Box[a.Node]) {}
`
	aliasSource = `package a
import "github.com/distkit/dist/internal/b"
type (Node = b.Node; Engine = b.Engine; Box[T any] = b.Box[T])
`
)

var released = files{
	"go.work":          "go 1.26.0\nuse (\n.\n./engines/x\n)\n",
	"go.mod":           "module github.com/distkit/dist\ngo 1.26.0\n",
	"guide.md":         "# Guide\n",
	"dist.go":          userSource,
	"a/a.go":           "package a" + nodeSource,
	"linked/linked.go": "package linked",
	"engines/x/go.mod": "module github.com/distkit/dist/engines/x\ngo 1.26.0\n",
	"engines/x/x.go":   "package x; func Run() {}",
}

// moved puts the types of package a behind aliases, with replacements in their source.
func moved(oldnew ...string) files {
	return files{"a/a.go": aliasSource, "internal/b/b.go": "package b" + strings.NewReplacer(oldnew...).Replace(nodeSource)}
}

func TestCheck(t *testing.T) {
	const row = "| `engines/x.Run` | removed | Call Start. |\n"
	const seq = `package a; import "iter"; var All iter.Seq`
	for _, tt := range []struct {
		name           string
		before, change files
		goos           string // besides linux
		want           string // in the problems or the error; "" must pass
	}{
		{name: "unchanged"},
		{name: "new name", change: files{"a/new.go": "package a; func New() {}"}},
		{name: "moved", change: moved()},
		{name: "moved and extended", change: moved("Name string", "Name string; ID int")},
		{name: "moved and renamed", change: files{
			"a/a.go":          strings.Replace(aliasSource, "b.Node", "b.Member", 1),
			"internal/b/b.go": moved("Node", "Member")["internal/b/b.go"],
		}},
		{name: "moved with a narrower constraint", change: files{
			"a/a.go":          strings.Replace(aliasSource, "T any", "T comparable", 1),
			"internal/b/b.go": moved()["internal/b/b.go"],
		}, want: "a.Box: changed"},
		{name: "moved without a method", change: moved("Kill", "kill"), want: ": a.Node.Kill: removed"},
		{name: "moved without a field", change: moved("Name", "name"), want: ": a.Node.Name: removed"},
		{name: "moved without a generic method", change: moved("Get", "get"), want: "Get: removed"},
		{name: "moved with another signature", change: moved("Kill()", "Kill(int)"), want: "a.Node.Kill: changed"},
		{name: "moved and not comparable", change: moved("Name string", "Name string; x []int"), want: "a.Node: old is comparable"},
		{name: "moved with a larger interface", change: moved("Start()", "Stop(); Start()"), want: ": a.Engine.Stop: added"},
		{name: "released behind an alias", before: moved(), change: moved("Kill", "kill"), want: "Node.Kill: removed"},
		{name: "copied instead of moved", change: files{
			"internal/a/a.go": "package a" + nodeSource,
			"dist.go":         strings.Replace(userSource, "dist/a", "dist/internal/a", 1),
		}, want: "dist.Use: changed"},
		{name: "constant", change: files{"dist.go": strings.Replace(userSource, "= 1", "= 2", 1)}, want: "dist.Limit: value changed"},
		{name: "iterator", before: files{"a/i.go": seq + "[int]"}, change: files{"a/i.go": seq + "[bool]"}, want: "a.All: changed"},
		{name: "other module", change: files{"engines/x/x.go": "package x"}, want: "engines/x.Run: removed"},
		{name: "other system", goos: "windows", before: files{"a/a_windows.go": "package a; var W int"}, change: files{"a/a_windows.go": ""}, want: "a.W: removed"},
		{name: "package without names", change: files{"linked/linked.go": ""}, want: "linked: removed"},
		{name: "new package", change: files{"planned/p/p.go": "package p"}, want: "new importable package planned/p"},
		{name: "new module", change: files{"m/go.mod": "module m", "m/m.go": "package m"}, want: "go.work"},
		{name: "allowed packages", change: files{
			"planned/p.go": "package p", "examples/p/p.go": "package p", "a/internal/p/p.go": "package p",
			"cmd/main.go": "package main", "e2e/p_test.go": "package p", "testdata/p.go": "package p",
		}},
		{name: "type error", change: files{"a/new.go": "package a; var V Unknown"}, want: "undefined: Unknown"},
		{name: "accepted", change: files{"engines/x/x.go": "package x", "guide.md": row}},
		{name: "accepted without a step", change: files{"engines/x/x.go": "package x", "guide.md": strings.Replace(row, "Call Start.", "", 1)}, want: "x.Run: removed"},
		{name: "accepted as another kind", change: files{"engines/x/x.go": "package x; func Run(int) {}", "guide.md": row}, want: "x.Run: changed"},
		{name: "stale row", change: files{"guide.md": row}, want: "is not a break"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			root, p := repository(t, tt.before)
			tt.change.write(t, root)
			problems, err := p.check(root, strings.Fields("linux "+tt.goos))
			got := strings.Join(problems, "\n")
			if err != nil {
				got = err.Error()
			}
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestShallowCloneFails(t *testing.T) {
	root, p := repository(t, nil)
	git(t, root, "commit", "--allow-empty", "-m", "Later")
	clone := t.TempDir()
	git(t, root, "clone", "--no-local", "--depth=1", ".", clone)
	if _, err := p.check(clone, []string{"linux"}); err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Fatalf("error %v, want the remedy", err)
	}
	git(t, clone, "fetch", "--unshallow")
	if problems, err := p.check(clone, []string{"linux"}); err != nil || len(problems) > 0 {
		t.Errorf("after the remedy: %q, %v", problems, err)
	}
}

// repository commits the released files and the extra ones, and returns a policy for that release.
func repository(t *testing.T, extra files) (string, policy) {
	root := filepath.Join(t.TempDir(), "with space")
	released.write(t, root)
	extra.write(t, root)
	git(t, root, "init")
	git(t, root, "add", ".")
	git(t, root, "commit", "-m", "Release")
	return root, policy{
		releases: []release{{git(t, root, "rev-parse", "HEAD"), "guide.md"}},
		planned:  []string{"planned", "examples/..."},
		moves:    []move{{from: "a", to: "internal/b"}},
	}
}

func (f files) write(t *testing.T, root string) {
	t.Helper()
	for name, text := range f {
		name = filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(name), 0o777)
		if text == "" {
			err = os.Remove(name)
		} else if err == nil {
			err = os.WriteFile(name, []byte(text), 0o666)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func git(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "maintenance.auto=false"}, args...)...)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("git %q: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}
