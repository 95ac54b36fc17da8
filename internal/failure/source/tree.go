package source

import (
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/sys/untracked"
	"github.com/distkit/dist/internal/text/lazy"
)

// A tree is the repository around a directory.
type tree struct {
	dir   string
	above []string        // the go.mod files in dir and in its parents
	files func() []string // all files of the repository, which takes a while to list
}

func newTree(dir string) *tree {
	t, root := &tree{dir: dir}, ""
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if mod := filepath.Join(dir, "go.mod"); exists(mod) {
			t.above, root = append(t.above, mod), dir
		}
		if exists(filepath.Join(dir, ".git")) || exists(filepath.Join(dir, "go.work")) {
			root = dir
			break
		}
	}
	t.files = sync.OnceValue(func() []string { return list(root) })
	return t
}

func exists(path string) bool { return !untracked.ModTime(path).IsZero() }

// maxEntries bounds the walk of a huge repository, or of one with a cycle of links.
const maxEntries = 200_000

// list returns the files below a directory that have an extension, breadth first.
func list(root string) (files []string) {
	dirs := []string{root}
	for i := 0; i < len(dirs) && len(dirs)+len(files) < maxEntries; i++ {
		for _, name := range untracked.List(dirs[i]) {
			switch entry := filepath.Join(dirs[i], name); {
			case name[0] == '.', name == "node_modules", name == "target", name == "vendor":
			case strings.Contains(name, "."):
				files = append(files, entry)
			default:
				dirs = append(dirs, entry)
			}
		}
	}
	return files
}

// find returns the path of a file, by its name in a stack trace; "" if it is missing or ambiguous.
func (t *tree) find(file string) string {
	var found string
	switch {
	case filepath.IsAbs(file):
		found = file
	case strings.HasSuffix(file, ".go"): // built with -trimpath
		found = t.inModule(file)
	case file != "":
		found = t.withSuffix(file)
	}
	if !exists(found) && strings.HasSuffix(file, "_test.go") { // built in another checkout
		found = filepath.Join(t.dir, path.Base(file))
	}
	if !exists(found) {
		return ""
	}
	return found
}

// inModule returns the path of a package or a file whose name begins with the path of its module.
func (t *tree) inModule(name string) string {
	// A replaced module has a version, and its sources are here all the same. The sources of a real release are not.
	name = placeholderVersion().ReplaceAllString(name, "/")
	if found := resolve(name, t.above); found != "" || strings.Contains(name, "@") {
		return found
	}
	return resolve(name, t.files())
}

var placeholderVersion = lazy.Regexp(`@v0\.0\.0(?:-00010101000000-0+)?/`)

// resolve is like inModule, for the modules whose go.mod is among files.
func resolve(name string, files []string) string {
	for _, file := range files {
		if filepath.Base(file) != "go.mod" {
			continue
		}
		rest, ok := strings.CutPrefix(name+"/", modulePath(file)+"/")
		if found := filepath.Join(filepath.Dir(file), rest); ok && exists(found) {
			return found
		}
	}
	return ""
}

// modulePath returns the module path in a go.mod file. It avoids golang.org/x/mod, which would make every node's binary heavier.
func modulePath(goMod string) string {
	for line := range strings.Lines(string(untracked.ReadFile(goMod))) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "module" {
			return strings.Trim(words[1], `"`)
		}
	}
	return ""
}

// withSuffix returns the only file whose path ends in the given relative path, such as Rust's "src/main.rs".
func (t *tree) withSuffix(file string) string {
	matches := func(candidate string) bool {
		return strings.HasSuffix(filepath.ToSlash(candidate), "/"+path.Clean(file))
	}
	all := t.files()
	i := slices.IndexFunc(all, matches)
	if i < 0 || slices.ContainsFunc(all[i+1:], matches) {
		return ""
	}
	return all[i]
}
