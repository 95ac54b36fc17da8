package generator

import (
	"bytes"
	"cmp"
	"go/build"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	modpath "golang.org/x/mod/module"
)

// The scan looks for other modules by itself, since the go command would take
// longer than all the rest of it (see Speed in the package comment). Whether the go
// command would take a package from the same place does not matter much: it is
// asked in the end, and by import path.

// importable returns the modules whose packages those of m may import and come to
// package dist by: m, fellows of the workspace, and what go.mod requires, be it
// replaced by a directory, vendored or in the module cache. If go.mod does not
// mention package dist, nothing that it requires does. Longer paths come first: a
// nested module has its packages from the one around it.
func (s *scanner) importable(m *module) []*module {
	if m.importable != nil {
		return m.importable
	}
	others := slices.Clone(s.members())
	replaces := slices.Concat(s.workReplaces, m.file.Replace)
	for _, w := range others {
		replaces = append(replaces, w.file.Replace...)
	}
	if m.mentions {
		for _, r := range m.file.Require {
			if dir, ok := s.provider(m, r.Mod, replaces); ok {
				others = append(others, &module{root: dir, path: r.Mod.Path})
			}
		}
	}
	others = slices.DeleteFunc(others, func(o *module) bool { return o.path == m.path || o.path == distPath })
	m.importable = append(others, m)
	slices.SortStableFunc(m.importable, func(a, b *module) int { return cmp.Compare(len(b.path), len(a.path)) })
	return m.importable
}

// provider returns the directory of a module that m requires, unless that is known
// not to mention package dist. One that was not downloaded yet may.
func (s *scanner) provider(m *module, v modpath.Version, replaces []*modfile.Replace) (string, bool) {
	vendored := filepath.Join(m.root, "vendor", filepath.FromSlash(v.Path))
	if i := slices.IndexFunc(replaces, func(r *modfile.Replace) bool {
		return r.Old.Path == v.Path && (r.Old.Version == "" || r.Old.Version == v.Version)
	}); i >= 0 {
		v = replaces[i].New
	}
	if v.Version == "" {
		return v.Path, true // a directory
	}
	if info, err := os.Stat(vendored); err == nil && info.IsDir() {
		return vendored, true
	}
	path, pathErr := modpath.EscapePath(v.Path)
	version, versionErr := modpath.EscapeVersion(v.Version)
	if pathErr != nil || versionErr != nil {
		return "", false
	}
	dir := filepath.Join(s.moduleCache(), filepath.FromSlash(path)+"@"+version)
	data, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return dir, err != nil || bytes.Contains(data, []byte(distPath))
}

// rooted makes the directories of replace directives in a file of root absolute.
func rooted(root string, directives []*modfile.Replace) []*modfile.Replace {
	for _, r := range directives {
		if r.New.Version == "" {
			r.New.Path = absolute(root, r.New.Path)
		}
	}
	return directives
}

// absolute returns a path of a file in root as an absolute one of this system.
func absolute(root, path string) string {
	if path = filepath.FromSlash(path); filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(root, path)
}

// getenv returns what the last entry for name says, as the go command sees it.
func (s *scanner) getenv(name string) string {
	for _, kv := range slices.Backward(s.env) {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value
		}
	}
	return ""
}

// moduleCache goes by the environment. A value that go env -w has set is not
// seen: the helpers of such a cache have to be imported beside package dist.
func (s *scanner) moduleCache() string {
	gopath, _, _ := strings.Cut(cmp.Or(s.getenv("GOPATH"), build.Default.GOPATH), string(filepath.ListSeparator))
	return cmp.Or(s.getenv("GOMODCACHE"), filepath.Join(gopath, "pkg", "mod"))
}

// members returns the modules of the workspace that the go command would work
// in; none outside one, or if go.work is in error, which is the go command's to
// complain about.
func (s *scanner) members() []*module {
	if s.workspace != nil {
		return *s.workspace
	}
	s.workspace = new([]*module)
	file := s.getenv("GOWORK")
	if file == "auto" {
		file = ""
	}
	for dir := s.dir; file == ""; dir = filepath.Dir(dir) {
		if info, err := os.Stat(filepath.Join(dir, "go.work")); err == nil && !info.IsDir() {
			file = filepath.Join(dir, "go.work")
		} else if dir == filepath.Dir(dir) {
			return nil
		}
	}
	if file == "off" {
		return nil
	}
	data, err := os.ReadFile(file)
	var work *modfile.WorkFile
	if err == nil {
		work, err = modfile.ParseWork(file, data, nil)
	}
	if err != nil {
		s.workUnread = true
		return nil
	}
	s.workReplaces = rooted(filepath.Dir(file), work.Replace)
	for _, use := range work.Use {
		dir := absolute(filepath.Dir(file), use.Path)
		if m := s.module(dir); m != nil && m.root == dir {
			*s.workspace = append(*s.workspace, m)
		}
	}
	return *s.workspace
}
