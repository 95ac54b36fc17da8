// Package inputs tracks what the behavior of a node depends on, so that no result outlives a change to it.
//
// Go's test cache sees only the files and variables that the test process itself looks at. So the test process looks at those of
// its nodes too: at the [List] of a program, and at what nodes of the test binary [Report].
package inputs

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/stamp"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/sys/workdir"
)

// A List has inputs: absolute paths, variables as "$NAME", and [Unknown]. A directory does not stand for the files in it;
// see [Tree].
type List []string

// Unknown stands for inputs that cannot be listed, and keeps Go's test cache from ever answering. The cache compares
// modification times, and on Linux this file has a different one in each go command.
const Unknown = "/proc/self"

// Tree returns a path and everything below it, following symbolic links.
func Tree(path string) List { return appendTree(nil, path, nil) }

func appendTree(l List, path string, parents []fs.FileInfo) List {
	l = append(l, path)
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() || slices.ContainsFunc(parents, func(p fs.FileInfo) bool { return os.SameFile(p, info) }) {
		return l
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return append(l, Unknown)
	}
	for _, e := range entries {
		l = appendTree(l, filepath.Join(path, e.Name()), append(parents, info))
	}
	return l
}

// Touch makes Go's test cache run the tests again when an input has changed. It has that effect only in the test process,
// inside m.Run.
func Touch(list ...string) {
	for _, input := range list {
		if name, ok := strings.CutPrefix(input, "$"); ok {
			os.Getenv(name)
			continue
		}
		touchFile(input)
		if input == Unknown {
			Uncache()
		}
	}
}

// Uncache keeps go test from caching this run, by deleting the log of its inputs. That also works after m.Run, and without /proc.
func Uncache() {
	if log := testflag.Value("testlogfile"); log != "" {
		os.Remove(log)
	}
}

// touchFile looks at a file. The cache ignores names that do not begin with the directory of the tested module, so other files
// get a name that begins there and leads out of it.
func touchFile(name string) {
	os.Stat(name)
	if rel, err := filepath.Rel(Module(), name); err != nil || filepath.IsLocal(rel) {
		return
	}
	if rel, err := filepath.Rel(realModule(), name); err == nil {
		os.Stat(Module() + string(filepath.Separator) + rel)
	}
}

// Module returns the root of the module whose tests this process runs, by the name that the go command has for it; "" if there
// is none.
var Module = sync.OnceValue(func() string {
	if root := goflags.Root(workdir.Start()); root != "" {
		return root
	}
	wd, _ := os.Getwd() // a binary of go test -c may have changed to its sources
	return goflags.Root(wd)
})

// realModule is Module without symbolic links: ".." leads to the parent of a link's target.
var realModule = sync.OnceValue(func() string {
	dir, _ := filepath.EvalSymlinks(Module())
	return dir
})

// Stamp returns a fingerprint of the inputs, without reading files. getenv returns the value of a variable.
func (l List) Stamp(getenv func(string) string) string {
	return l.hash(getenv, writeStamp)
}

// Digest is like Stamp, but covers the contents of files instead of their times.
func (l List) Digest(getenv func(string) string) string {
	return l.hash(getenv, func(w io.Writer, path string) {
		f, err := os.Open(path)
		if err == nil {
			defer f.Close()
			_, err = io.Copy(w, f)
		}
		if err != nil {
			writeStamp(w, path)
		}
	})
}

func writeStamp(w io.Writer, path string) {
	s := stamp.Of(path)
	fmt.Fprint(w, s.Time.UnixNano(), s.Changed.UnixNano())
}

// hash calls writeFile for the regular files among the inputs.
func (l List) hash(getenv func(string) string, writeFile func(w io.Writer, path string)) string {
	h := sha256.New()
	for _, input := range l {
		fmt.Fprintf(h, "\n%q", input)
		if name, ok := strings.CutPrefix(input, "$"); ok {
			fmt.Fprintf(h, "%q", getenv(name))
			continue
		}
		if input == Unknown {
			continue
		}
		link, _ := os.Readlink(input)
		fmt.Fprintf(h, "%q", link)
		info, err := os.Stat(input)
		if err != nil {
			continue
		}
		fmt.Fprint(h, info.Mode())
		if info.Mode().IsRegular() {
			fmt.Fprintln(h, info.Size())
			writeFile(h, input)
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}
