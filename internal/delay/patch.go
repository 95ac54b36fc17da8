package delay

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file writes patches. They only insert lines, and format nothing else.

// A Sleep is a call of time.Sleep at a gap.
type Sleep struct {
	Gap
	Length time.Duration

	Function string // unless it is "", only the goroutines sleep that run this one
	Arrival  int    // unless it is 0, only that one of their arrivals sleeps, from 1
}

// A Patch has some sleeps.
type Patch []Sleep

// IsPossible reports whether each sleep can have a line of its own.
func (p Patch) IsPossible() bool {
	return !slices.ContainsFunc(p, func(s Sleep) bool { return !s.hasOwnLine() || !s.File.endsLine(s.File.endOfImports()) })
}

// String returns "a sleep of 20ms after store.go:41".
func (p Patch) String() string {
	var parts []string
	for _, s := range p {
		text := fmt.Sprintf("a %ssleep of %v after %s:%d", strings.Replace(s.keyword(), "defer", "deferred", 1), s.Length, filepath.Base(s.File.Path), s.File.line(s.at))
		parts = append(parts, text)
	}
	return strings.Join(parts, " and ")
}

// insertedFile is where a stack trace locates the lines of a patch.
const insertedFile = "inserted_by_distkit.go"

// Edits returns the patched files. Directives keep the numbers of their lines, so that a failure can be recognized.
func (p Patch) Edits() Edits {
	edits := make(Edits)
	for f, inserted := range p.insertions() {
		var text []byte
		for i, line := range f.lines() {
			if text = append(text, line...); inserted[i+1] != nil {
				text = fmt.Appendf(text, "//line %s:1\n%s\n//line %s:%d\n", insertedFile, strings.Join(inserted[i+1], "\n"), f.Path, i+2)
			}
		}
		edits[f.Path] = text
	}
	return edits
}

// Diff returns the patch for git apply, given the name of each file. It lacks the header of git's own diffs, with which the names would
// be relative to the repository, and not to the working directory.
func (p Patch) Diff(nameOf func(path string) string) (diff []byte) {
	const context = 3
	all := p.insertions()
	for _, f := range slices.SortedFunc(maps.Keys(all), func(a, b *File) int { return cmp.Compare(a.Path, b.Path) }) {
		diff = fmt.Appendf(diff, "--- a/%s\t\n+++ b/%[1]s\t\n", nameOf(f.Path)) // a tab ends a name that has spaces
		lines, left, added := f.lines(), slices.Sorted(maps.Keys(all[f])), 0
		for len(left) > 0 {
			first, last := max(left[0]-context+1, 1), 0
			for ; len(left) > 0 && (last == 0 || left[0]-context < last); left = left[1:] {
				last = min(left[0]+context, len(lines))
			}
			hunk, n := hunkOf(lines, first, last, all[f])
			diff = fmt.Appendf(diff, "@@ -%d,%d +%d,%d @@\n%s", first, last-first+1, first+added, last-first+1+n, hunk)
			added += n
		}
	}
	return diff
}

// hunkOf returns a range of some lines with those that are inserted after them, and how many those are.
func hunkOf(lines [][]byte, first, last int, inserted map[int][]string) (hunk []byte, n int) {
	for number := first; number <= last; number++ {
		line, newline := lines[number-1], "\n"
		if hunk = append(append(hunk, ' '), line...); bytes.HasSuffix(line, []byte("\r\n")) {
			newline = "\r\n"
		} else if !bytes.HasSuffix(line, []byte("\n")) {
			hunk = append(hunk, "\n\\ No newline at end of file\n"...)
		}
		for _, text := range inserted[number] {
			hunk, n = append(hunk, "+"+text+newline...), n+1
		}
	}
	return hunk, n
}

func (f *File) lines() [][]byte { return slices.Collect(bytes.Lines(f.text)) }

// insertions returns the new lines of each file, by the numbers of the lines that they follow.
func (p Patch) insertions() map[*File]map[int][]string {
	all, preambles := make(map[*File]map[int][]string), make(map[*File]*preamble)
	for i, s := range p {
		f := s.File
		if all[f] == nil {
			all[f], preambles[f] = make(map[int][]string), &preamble{file: f}
		}
		for _, line := range s.statement(preambles[f], fmt.Sprint("patchArrivals", i+1)) {
			all[f][f.line(s.at)] = append(all[f][f.line(s.at)], s.indentation()+line)
		}
	}
	for f, needed := range preambles {
		for _, line := range slices.Concat(needed.imports, needed.variables) {
			all[f][f.line(f.endOfImports())] = append(all[f][f.line(f.endOfImports())], "", line)
		}
	}
	return all
}

// statement returns the lines of a sleep, which may use a variable of some name.
func (s Sleep) statement(needed *preamble, counter string) []string {
	clock := needed.use("time")
	sleep := fmt.Sprintf("%s%s.Sleep(%d * %[2]s.Millisecond)", s.keyword(), clock, max(s.Length.Milliseconds(), 1))
	var conditions []string
	if s.Function != "" {
		conditions = append(conditions, fmt.Sprintf("%s.Contains(%s.Stack(), []byte(%q))", needed.use("bytes"), needed.use("runtime/debug"), inTrace(s.Function)))
	}
	if s.Arrival > 0 {
		needed.variables = append(needed.variables, "var "+counter+" int32")
		conditions = append(conditions, fmt.Sprintf("%s.AddInt32(&%s, 1) == %d", needed.use("sync/atomic"), counter, s.Arrival))
	}
	if conditions == nil {
		return []string{sleep}
	}
	return []string{"if " + strings.Join(conditions, " && ") + " {", "\t" + sleep, "}"}
}

// ownName matches the end of a function's name, from its last declaration on.
var ownName = lazy.Regexp(`(\.\([^()]*\))?\.[^./]+(\[\.\.\.\])?((\.func|\.|\.gowrap|-range)\d+)*$`)

// inTrace returns a text by which a stack trace shows that it has a function. The name of a literal begins with those of the functions
// into which it is inlined, which differ between builds.
func inTrace(function string) string {
	return cmp.Or(ownName().FindString(function), function) + "("
}

// indentation returns that of a statement at the gap.
func (g Gap) indentation() string {
	neighbor, deeper := g.owner, "\t"
	if s := cmp.Or(g.prev, g.next); s != nil {
		if labeled, ok := s.(*ast.LabeledStmt); ok {
			s = labeled.Stmt
		}
		neighbor, deeper = s, ""
	}
	line := g.File.text[g.File.tokens.Offset(g.File.tokens.LineStart(g.File.line(neighbor.Pos()))):]
	return string(line[:len(line)-len(bytes.TrimLeft(line, " \t"))]) + deeper
}

// endOfImports returns the position after which more imports and variables can be declared.
func (f *File) endOfImports() token.Pos {
	end := f.syntax.Name.End()
	for _, d := range f.syntax.Decls {
		if imports, ok := d.(*ast.GenDecl); ok && imports.Tok == token.IMPORT {
			end = imports.End()
		}
	}
	return end
}

// A preamble has the declarations that the sleeps of a file need.
type preamble struct {
	file               *File
	imports, variables []string
}

// use returns the name by which the file can refer to a standard package, which it imports if necessary.
func (p *preamble) use(pkg string) string {
	name, quoted := path.Base(pkg), strconv.Quote(pkg)
	isImported := slices.ContainsFunc(p.file.syntax.Imports, func(spec *ast.ImportSpec) bool { return spec.Name == nil && spec.Path.Value == quoted })
	qualifiers, others := p.file.usesOf(name)
	declaration := "import " + quoted
	switch {
	case isImported && others == 0:
		return name
	case pkg != "time" || qualifiers+others > 0: // another file may well declare a variable named debug
		name = "patch" + name
		declaration = "import " + name + " " + quoted
	}
	if !slices.Contains(p.imports, declaration) {
		p.imports = append(p.imports, declaration)
	}
	return name
}

// usesOf counts the identifiers with a name that precede a dot, and those that may declare it.
func (f *File) usesOf(name string) (qualifiers, others int) {
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := selector.X.(*ast.Ident); ok && x.Name == name {
				qualifiers++
				return false
			}
		} else if identifier, ok := n.(*ast.Ident); ok && identifier.Name == name {
			others++
		}
		return true
	})
	return qualifiers, others
}

// Patches returns those that could stand for a delay, the simplest first. The survey is of a run without delays.
func (p *Program) Patches(d Delay, survey Survey) (patches []Patch) {
	site, roles, own := p.Sites[d.Site], 0, Visit{}
	for _, v := range survey {
		if v.Site == d.Site {
			roles++
		}
		if v.Visitor == d.Visitor {
			own = v
		}
	}
	s := Sleep{Gap: site.Gap, Length: d.Length}
	if roles > 1 {
		patches, s.Function = append(patches, Patch{s}), own.Function
	}
	if patches = append(patches, Patch{s}); own.Count > 1 {
		s.Arrival = d.Arrival
		patches = append(patches, Patch{s})
	}
	return patches
}
