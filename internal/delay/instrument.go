package delay

import (
	"cmp"
	_ "embed"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/delay/hook"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
)

// This file has the sites of a test binary call the hook, and talks to that.

//go:embed hook/hook.go
var hookSource []byte

// hookDir is the directory that the hook gets in the user's module, and the name under which it is imported.
const hookDir = "distkit_delay_hook"

// Edits are the new texts of some files, by their paths.
type Edits map[string][]byte

// A Program has the sites of a test binary.
type Program struct {
	Sites map[uint32]*Site
	Edits Edits // with which it has to be built

	prefixes []string // see hook.Variable
}

// Instrument adds sites to those packages of a test binary that the user can edit. packages are what go list -deps -test prints for
// the package under test, which has some path. It leaves a file alone that it cannot read, since the compiler reports that better.
func Instrument(path string, packages []*gobuild.Package, user goflags.Overlay) *Program {
	p := &Program{Sites: make(map[uint32]*Site), Edits: make(Edits)}
	i := slices.IndexFunc(packages, func(pkg *gobuild.Package) bool { return pkg.ImportPath == path })
	if i < 0 || !isEditable(packages[i]) {
		return p
	}
	module := packages[i].Module
	p.Edits[filepath.Join(module.Dir, hookDir, "hook.go")] = hookSource
	seen := make(map[string]int)
	for _, pkg := range packages {
		if !isEditable(pkg) {
			continue
		}
		p.prefixes = append(p.prefixes, filepath.ToSlash(pkg.Module.Dir)+"/", pkg.Module.Path) // with -trimpath
		for _, name := range slices.Concat(pkg.GoFiles, pkg.CgoFiles) {
			file := filepath.Join(pkg.Dir, name)
			if p.Edits[file] != nil || filepath.IsAbs(name) { // the go command has generated it
				continue
			}
			if f, err := ReadFile(file, user.Actual(file)); err == nil {
				p.add(f, f.sites(pkg.Path(), seen), module.Path+"/"+hookDir)
			}
		}
	}
	p.prefixes = slices.Compact(slices.Sorted(slices.Values(p.prefixes)))
	return p
}

// isEditable reports whether a package is in a main module, or in a directory that replaces a module.
func isEditable(pkg *gobuild.Package) bool {
	m := pkg.Module
	return m != nil && m.Dir != "" && !pkg.IsDist() && (m.Main || m.Replace != nil && m.Replace.Version == "" && !pkg.IsVendored())
}

// add gives a file its calls of the hook. All code stays in its line.
func (p *Program) add(f *File, sites []*Site, hookPath string) {
	type insertion struct {
		at   token.Pos
		text string
	}
	var all []insertion
	for _, d := range f.syntax.Decls {
		if test, ok := d.(*ast.FuncDecl); ok && strings.HasSuffix(f.Path, "_test.go") && isTest(test) {
			all = append(all, insertion{test.Body.Lbrace + 1, beginning(test)})
		}
	}
	for _, s := range sites {
		p.Sites[s.ID] = s
		all = append(all, insertion{s.at, fmt.Sprintf(";%s%s.At(%d);", s.keyword(), hookDir, s.ID)})
	}
	if all == nil {
		return
	}
	all = append(all, insertion{f.syntax.Name.End(), fmt.Sprintf("; import %s %q", hookDir, hookPath)})
	slices.SortStableFunc(all, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	var text []byte
	copied := 0
	for _, in := range all {
		offset := f.tokens.Offset(in.at)
		text, copied = append(append(text, f.text[copied:offset]...), in.text...), offset
	}
	p.Edits[f.Path] = append(text, f.text[copied:]...)
}

// keyword returns what precedes the call that delays a goroutine at the gap.
func (g Gap) keyword() string {
	if g.isDeferred {
		return "defer "
	}
	return ""
}

// isTest reports whether a function may be a test or a fuzz test.
func isTest(d *ast.FuncDecl) bool {
	name, parameters := d.Name.Name, d.Type.Params.List
	if d.Recv != nil || d.Body == nil || len(parameters) != 1 || !strings.HasPrefix(name, "Test") && !strings.HasPrefix(name, "Fuzz") {
		return false
	}
	kind := types.ExprString(parameters[0].Type)
	return strings.HasSuffix(kind, "testing.T") || strings.HasSuffix(kind, "testing.F")
}

// beginning returns the statement that tells the hook of a test. Its first cleanup runs last, and after parallel subtests.
func beginning(test *ast.FuncDecl) string {
	begin := fmt.Sprintf("%s.Begin(%q)", hookDir, test.Name.Name)
	if names := test.Type.Params.List[0].Names; len(names) == 1 && names[0].Name != "_" {
		return fmt.Sprintf("%s.Cleanup(%s);", names[0].Name, begin)
	}
	return "defer " + begin + "();"
}

// Orders returns the variable with which the program takes the delays of a plan during a top-level test, and lists them in a file for
// [ParseLog]. With an empty plan it lists all arrivals instead.
func (p *Program) Orders(test string, plan Plan, log string) string {
	lines := []string{log, test, strings.Join(p.prefixes, "\t")}
	for _, d := range plan {
		lines = append(lines, fmt.Sprint(d.Site, d.Role, d.Arrival, int64(d.Length)))
	}
	return hook.Variable + "=" + strings.Join(lines, "\n")
}

// ParseLog reads such a file.
func ParseLog(text string) (s Survey) {
	index := make(map[Visitor]int)
	for line := range strings.Lines(text) {
		var v Visit
		if _, err := fmt.Sscan(line, &v.Site, &v.Count, &v.Function); err != nil { // the process has ended within the line
			continue
		}
		v.Role = hook.Role(v.Function)
		if i, ok := index[v.Visitor]; ok {
			s[i].Count = max(s[i].Count, v.Count)
		} else {
			index[v.Visitor], s = len(s), append(s, v)
		}
	}
	return s
}

// ShowsSleeper reports whether some output has the stack of a goroutine that the hook or a patch is delaying. A check for leaks that
// prints one has seen the delay itself, and not its effect.
func ShowsSleeper(output string) bool {
	return strings.Contains(output, hookDir+".arrive") || strings.Contains(output, insertedFile+":")
}
