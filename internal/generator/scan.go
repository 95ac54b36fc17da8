package generator

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/distkit/dist/internal/sys/goflags"
)

// distPath is the package by whose import, or through which, a test asks for
// clusters.
const distPath = "github.com/distkit/dist"

// A directory is what the scan knows of one package directory.
type directory struct {
	path       string // absolute
	explicit   bool   // a pattern named this very directory
	asks       bool   // its tests may need clusters
	unsure     bool   // whether they do is in something that could not be read
	unread     bool   // so is one of the test files, which was reported
	bootstraps []bootstrap
}

func (d *directory) join(name string) string { return filepath.Join(d.path, name) }

// foreign returns the files whose names distgen needs and did not write.
func (d *directory) foreign() []*bootstrap {
	var out []*bootstrap
	for i := range d.bootstraps {
		if b := &d.bootstraps[i]; !b.ours() {
			out = append(out, b)
		}
	}
	return out
}

// A scanner reads directories as text. Nothing is parsed beyond the imports,
// and no other program is started unless a pattern is an import path.
type scanner struct {
	dir     string   // absolute; what patterns are relative to
	env     []string // environment of the go command
	dirs    map[string]*directory
	modules map[string]*module       // by directory; nil where there is none
	reaches map[string]reach         // see reach
	paths   map[string]string        // import path of what is imported, by directory
	lists   map[string][]fs.DirEntry // see list
	buffer  []byte                   // see read

	modfiles map[string]string // what -modfile has the go command read instead
	errors   errorList         // files that cannot be read
	named    []string          // files that patterns name, absolute
	matched  map[string]bool   // the patterns that match a package

	workspace    *[]*module // see members
	workReplaces []*modfile.Replace
	workUnread   bool // go.work is in error
}

func newScanner(dir string, env []string) *scanner {
	s := &scanner{
		dir:     dir,
		env:     env,
		dirs:    make(map[string]*directory),
		modules: make(map[string]*module),
		reaches: make(map[string]reach),
		paths:   make(map[string]string),
		matched: make(map[string]bool),
		lists:   make(map[string][]fs.DirEntry),
	}
	if other := goflags.Value(goflags.Split(s.getenv("GOFLAGS")), "modfile"); other != "" {
		s.modfiles = map[string]string{filepath.Join(goflags.Root(dir), "go.mod"): absolute(dir, other)}
	}
	return s
}

// found returns the directories scanned that matter, sorted.
func (s *scanner) found() []*directory {
	var out []*directory
	for _, d := range s.dirs {
		if d.asks || d.unread || len(d.bootstraps) > 0 {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b *directory) int { return strings.Compare(a.path, b.path) })
	return out
}

// atStake reports whether d has bootstraps that would be removed although nobody
// knows whether its tests come to package dist.
func (d *directory) atStake() bool { return !d.asks && d.unsure && len(d.bootstraps) > 0 }

// unsure returns the directories with bootstraps at stake.
func (s *scanner) unsure() []string {
	var out []string
	for _, d := range s.found() {
		if d.atStake() {
			out = append(out, d.path)
		}
	}
	return out
}

// fetch has the go command download what the tests in dirs import: a helper
// package may be in a module that nobody has needed on this machine yet. It
// returns env with the place where that went. What is wrong with the packages is
// for loading them to tell.
func fetch(ctx context.Context, dir string, env, dirs []string) ([]string, error) {
	const what = "find the packages that tests import"
	if _, err := goCommand(ctx, dir, env, what, append([]string{"list", "-e", "-deps", "-test", "-f={{/**/}}", "-tags=" + generateTag, "--"}, dirs...)...); err != nil {
		return nil, err
	}
	cache, err := goCommand(ctx, dir, env, what, "env", "-json=false", "GOMODCACHE")
	if err != nil {
		return nil, err
	}
	return append(slices.Clip(env), "GOMODCACHE="+strings.TrimSpace(string(cache))), nil
}

// helpers returns the packages through which tests reach package dist, sorted:
// their facts are what tells what a test needs. What is imported is given by its
// import path, as that is right for vendored packages too, the rest by directory.
func (s *scanner) helpers() []string {
	var out []string
	for dir, reached := range s.reaches {
		if reached == surely {
			out = append(out, cmp.Or(s.paths[dir], dir))
		}
	}
	slices.Sort(out)
	return out
}

// scan walks the directories that the patterns name, by the go command's rules.
func (s *scanner) scan(ctx context.Context, patterns []string) error {
	var paths []string
	for _, p := range patterns {
		if !isLocal(p) && !s.isFile(p) {
			paths = append(paths, p)
			continue
		}
		if err := s.walk(p); err != nil {
			return err
		}
	}
	if len(paths) == 0 {
		return nil
	}
	dirs, err := s.find(ctx, paths)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := s.readDir(dir, false); err != nil {
			return err
		}
	}
	return nil
}

// isLocal reports whether a pattern names directories rather than import paths.
func isLocal(pattern string) bool {
	p := filepath.ToSlash(pattern)
	return p == "." || p == ".." || strings.HasPrefix(p, "./") || strings.HasPrefix(p, "../") || filepath.IsAbs(pattern)
}

// isFile reports whether the go command would take a pattern for a file: an
// import path may end in .go, too.
func (s *scanner) isFile(pattern string) bool {
	if !strings.HasSuffix(pattern, ".go") {
		return false
	}
	info, err := os.Stat(filepath.Join(s.dir, pattern))
	return err == nil && !info.IsDir()
}

// find asks the go command for the directories of import paths. Only packages
// of the main modules count: what lies in the module cache is not ours to write.
// Whether they have files in this build is of no concern here.
func (s *scanner) find(ctx context.Context, paths []string) ([]string, error) {
	const format = `{{range .Match}}={{println .}}{{end}}{{if .Module}}{{if .Module.Main}}{{printf "%q" .Dir}}{{end}}{{else if .Error}}!{{printf "%q" .Error.Err}}{{end}}`
	what := "find the directories of " + strings.Join(paths, " ")
	out, err := goCommand(ctx, s.dir, s.env, what, append([]string{"list", "-e", "-find", "-tags=" + generateTag, "-f", format, "--"}, paths...)...)
	if err != nil {
		return nil, err
	}
	var dirs []string
	for line := range strings.Lines(string(out)) {
		if match, ok := strings.CutPrefix(strings.TrimSpace(line), "="); ok {
			for _, p := range paths {
				s.matched[p] = s.matched[p] || path.Clean(filepath.ToSlash(p)) == match
			}
			continue
		}
		quoted, missing := strings.CutPrefix(strings.TrimSpace(line), "!")
		if quoted == "" {
			continue
		}
		text, err := strconv.Unquote(quoted)
		if err != nil {
			return nil, fmt.Errorf("%s: go list answers %q", what, line)
		}
		if missing {
			return nil, errors.New(text)
		}
		dirs = append(dirs, text)
	}
	return dirs, nil
}

// walk scans the directories that one local pattern matches.
func (s *scanner) walk(pattern string) error {
	full := filepath.FromSlash(pattern)
	if !filepath.IsAbs(full) {
		// Join would clean the pattern's "..." no worse than a directory.
		full = filepath.Join(s.dir, full)
	}
	before, _, wild := strings.Cut(full, "...")
	if !wild {
		return s.explicit(pattern, full)
	}
	root := before
	if !strings.HasSuffix(root, string(filepath.Separator)) {
		root = filepath.Dir(root)
	}
	root = filepath.Clean(root)
	tail, err := filepath.Rel(root, full)
	if err != nil {
		return fmt.Errorf("pattern %s: %w", pattern, err)
	}
	match := wildcard(filepath.ToSlash(tail))
	if _, err := os.Stat(root); err != nil {
		return fmt.Errorf("pattern %s: directory %s not found", pattern, relative(s.dir, root))
	}
	// Outside the modules of a workspace, as at its root, a wildcard stands for those below.
	var enter []*module
	if !slices.Contains(s.members(), s.module(root)) {
		enter = s.members()
	}
	// As for the go command, a symbolic link is followed where it is the root.
	var visit func(dir, rel string) error
	visit = func(dir, rel string) error {
		if match.MatchString(filepath.ToSlash(rel)) {
			s.noteMatch(pattern, dir)
			if err := s.readDir(dir, false); err != nil {
				return err
			}
		}
		entries, err := s.list(dir)
		if err != nil {
			return fmt.Errorf("scan for tests: %w", err)
		}
		for _, e := range entries {
			if !e.IsDir() {
				continue
			}
			if sub := filepath.Join(dir, e.Name()); !s.skip(sub, e.Name(), enter) {
				if err := visit(sub, filepath.Join(rel, e.Name())); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return visit(root, "")
}

// noteMatch records that a pattern matches a package, if dir has Go files for any build.
func (s *scanner) noteMatch(pattern, dir string) {
	if entries, _ := s.list(dir); slices.ContainsFunc(entries, isSource) {
		s.matched[pattern] = true
	}
}

// list returns what is in a directory. Each is asked about several times.
func (s *scanner) list(dir string) ([]fs.DirEntry, error) {
	if entries, ok := s.lists[dir]; ok {
		return entries, nil
	}
	entries, err := os.ReadDir(dir)
	if err == nil {
		s.lists[dir] = entries
	}
	return entries, err
}

// explicit scans the one directory that a pattern without wildcard names, or that a
// file is in.
func (s *scanner) explicit(pattern, dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("package %s: directory not found", pattern)
	case err != nil:
		return fmt.Errorf("package %s: %w", pattern, err)
	case !info.IsDir() && strings.HasSuffix(dir, ".go"):
		// Editors and hooks name the files that have changed.
		s.named, s.matched[pattern] = append(s.named, dir), true
		return s.readDir(filepath.Dir(dir), false)
	case !info.IsDir():
		return fmt.Errorf("package %s: neither a directory nor a Go file", pattern)
	}
	s.noteMatch(pattern, dir)
	return s.readDir(dir, true)
}

// skip reports whether the go command's wildcards pass over a directory below
// the one they begin at. The modules in enter are exempt.
func (s *scanner) skip(dir, name string, enter []*module) bool {
	if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata" || name == "vendor" {
		return true
	}
	if info, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil && !info.IsDir() {
		return !slices.Contains(enter, s.module(dir)) // a module of its own
	}
	m := s.module(dir)
	return m != nil && m.ignores(dir)
}

// wildcard compiles a pattern of slash-separated path elements in which "..."
// stands for anything. As for the go command, "x/..." matches x too.
func wildcard(pattern string) *regexp.Regexp {
	re := strings.ReplaceAll(regexp.QuoteMeta(pattern), `\.\.\.`, `.*`)
	if before, ok := strings.CutSuffix(re, `/.*`); ok {
		re = before + `(/.*)?`
	}
	return regexp.MustCompile(`^` + re + `$`)
}

// readDir scans one directory.
func (s *scanner) readDir(dir string, explicit bool) error {
	if d := s.dirs[dir]; d != nil {
		d.explicit = d.explicit || explicit
		return nil
	}
	d := &directory{path: dir, explicit: explicit}
	s.dirs[dir] = d
	entries, err := s.list(dir)
	if err != nil {
		return fmt.Errorf("scan for tests: %w", err)
	}
	tests := false
	var imports []string
	for _, e := range entries {
		name := e.Name()
		if !isSource(e) || !strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := s.textOf(filepath.Join(dir, name))
		if err != nil {
			if info, statErr := os.Stat(filepath.Join(dir, name)); statErr == nil && info.IsDir() {
				continue // a link, which the go command passes over too
			}
			s.errors.addBuild(token.Position{Filename: filepath.Join(dir, name)}, unreadable(err))
			d.unread = true
			continue
		}
		if isBootstrapName(name) {
			b := bootstrap{path: filepath.Join(dir, name), content: append([]byte{}, text...)}
			d.bootstraps = append(d.bootstraps, b)
			if b.ours() {
				continue
			}
		}
		tests = true
		paths, end := importsIn(text)
		imports = append(imports, paths...)
		// What is no Go may have been any test: loading it tells what is wrong.
		d.asks = d.asks || end == noGo || asksFor(text)
	}
	if !tests {
		return nil
	}
	// Both, whatever d asks for itself: the helpers are wanted, too.
	reached := s.reach(dir)
	for _, imp := range s.imported(dir, imports) {
		reached = max(reached, s.reach(imp))
	}
	d.asks = d.asks || reached == surely
	d.unsure = reached == perhaps
	return nil
}

// unreadable says why a file cannot be read, without the name that the error has.
func unreadable(err error) string {
	if e := (*fs.PathError)(nil); errors.As(err, &e) {
		err = e.Err
	}
	return fmt.Sprintf("cannot be read: %v", err)
}

// isSource reports whether the go command would take e for a Go file.
func isSource(e fs.DirEntry) bool {
	name := e.Name()
	return !e.IsDir() && strings.HasSuffix(name, ".go") && !strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "_")
}

// A reach says whether a package comes to package dist.
type reach int

const (
	never   reach = iota
	perhaps       // there is something on the way that cannot be read, or is not there
	surely
)

// reach reports whether the package in dir, its tests left aside, comes to
// package dist by way of imports, within the module or through others that know
// of package dist.
//
// A helper package calls dist.Require so that tests need not mention it; what
// the helper asks for counts for them.
func (s *scanner) reach(dir string) reach {
	if reached, known := s.reaches[dir]; known {
		return reached
	}
	s.reaches[dir] = never // until its imports are known: there may be invalid cycles
	paths, sure := s.sourceImports(dir)
	reached := never
	if !sure {
		reached = perhaps
	}
	if slices.Contains(paths, distPath) {
		reached = surely
	}
	for _, imp := range s.imported(dir, paths) {
		reached = max(reached, s.reach(imp))
	}
	s.reaches[dir] = reached
	return reached
}

// sourceImports returns what the Go files in dir import, tests left aside, and
// whether that is all of it: not if a file, or the directory, cannot be read.
func (s *scanner) sourceImports(dir string) (paths []string, sure bool) {
	m := s.module(dir)
	entries, err := s.list(dir)
	if err != nil || m == nil {
		return nil, err == nil
	}
	s.members()
	sure = !m.unread && !s.workUnread
	for _, e := range entries {
		if !isSource(e) || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		of, all := s.importsOf(filepath.Join(dir, e.Name()))
		paths = append(paths, of...)
		sure = sure && all
	}
	return paths, sure
}

// imported returns the directories of those packages that paths, imported in
// dir, stand for and that may reach package dist. Package dist is no helper
// package, not even in its own module.
func (s *scanner) imported(dir string, paths []string) []string {
	m := s.module(dir)
	if m == nil {
		return nil
	}
	var dirs []string
	for _, p := range paths {
		if p == distPath {
			continue
		}
		for _, o := range s.importable(m) {
			if rest, ok := strings.CutPrefix(p, o.path); ok && (rest == "" || rest[0] == '/') {
				imp := filepath.Join(o.root, filepath.FromSlash(rest))
				s.paths[imp] = p
				dirs = append(dirs, imp)
				break
			}
		}
	}
	return dirs
}

// A module is the part of a go.mod that the scan needs.
type module struct {
	root       string // absolute
	path       string
	file       *modfile.File // empty if it is in error, which is the go command's to complain about
	mentions   bool          // package dist
	unread     bool          // the file is in error
	importable []*module     // see scanner.importable
}

// module returns the module that dir belongs to, nil if none.
func (s *scanner) module(dir string) *module {
	if m, ok := s.modules[dir]; ok {
		return m
	}
	var m *module
	name := filepath.Join(dir, "go.mod")
	data, err := os.ReadFile(cmp.Or(s.modfiles[name], name))
	switch parent := filepath.Dir(dir); {
	case err == nil:
		m = &module{root: dir, path: modfile.ModulePath(data), file: new(modfile.File), mentions: bytes.Contains(data, []byte(distPath))}
		f, err := modfile.Parse("go.mod", data, nil)
		m.unread = err != nil
		if err != nil {
			f, err = modfile.ParseLax("go.mod", data, nil) // without its replace directives
		}
		if err == nil {
			m.file = f
			rooted(dir, f.Replace)
		}
	case errors.Is(err, fs.ErrPermission):
		m = &module{root: dir, file: new(modfile.File), unread: true}
	case parent != dir:
		m = s.module(parent)
	}
	s.modules[dir] = m
	return m
}

// ignores reports whether an ignore directive covers dir: one that begins with
// ./ at that place only, another at any depth.
func (m *module) ignores(dir string) bool {
	rel, err := filepath.Rel(m.root, dir)
	if err != nil {
		return false
	}
	rel = "/" + filepath.ToSlash(rel) + "/"
	for _, i := range m.file.Ignore {
		if anchored, ok := strings.CutPrefix(i.Path, "./"); ok {
			if strings.HasPrefix(rel, "/"+path.Clean(anchored)+"/") {
				return true
			}
		} else if strings.Contains(rel, "/"+path.Clean(i.Path)+"/") {
			return true
		}
	}
	return false
}
