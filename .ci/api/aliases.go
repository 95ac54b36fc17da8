package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/build"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// aliasSystems has one GOOS for each way in which dist's build constraints divide them.
var aliasSystems = []string{"linux", "darwin", "freebsd", "windows"}

// writeAliases generates an alias package for each move in the checkout at root.
func (r release) writeAliases(root string, moves []move) error {
	return r.unpack(root, func(dir string) error {
		for _, m := range moves {
			if err := m.writeAliases(root, dir); err != nil {
				return err
			}
		}
		return nil
	})
}

// writeAliases generates the alias package of m in the checkout at root. It forwards the
// names that the package has in the unpacked release, so a name that is added to the moved
// package stays internal. Names that exist only on some systems get a file of their own.
func (m move) writeAliases(root, release string) error {
	released, err := exportedNames(filepath.Join(release, m.from))
	if err != nil {
		return err
	}
	current, err := exportedNames(filepath.Join(root, m.to))
	if err != nil {
		return err
	}
	byConstraint := map[string][]*declaration{"": nil} // the package comment is for all systems
	for _, name := range slices.Sorted(maps.Keys(released)) {
		if d := current[name]; d != nil { // the API check reports a name that is missing
			constraint := buildConstraint(d.systems)
			byConstraint[constraint] = append(byConstraint[constraint], d)
		}
	}
	dir := filepath.Join(root, m.from)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	for constraint, decls := range byConstraint {
		name := strings.TrimSuffix("aliases_"+strings.ReplaceAll(constraint, " || ", "_or_"), "_")
		if strings.Contains(constraint, "||") {
			name += "_only" // a last word that is a GOOS would be a constraint, too
		}
		source, err := m.aliasFile(constraint, decls)
		if err != nil {
			return fmt.Errorf("generate %s/%s.go: %w", m.from, name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".go"), source, 0o666); err != nil {
			return err
		}
	}
	return nil
}

// buildConstraint returns the expression that selects these aliasSystems, or "" for all of them.
func buildConstraint(systems []string) string {
	switch {
	case len(systems) == len(aliasSystems):
		return ""
	case slices.Equal(systems, []string{"linux", "darwin", "freebsd"}):
		return "unix"
	}
	return strings.Join(systems, " || ")
}

// A declaration is an exported name at the top level of a package.
type declaration struct {
	name       string
	kind       token.Token    // CONST, VAR, TYPE or FUNC
	typeParams *ast.FieldList // nil unless it is generic
	signature  *ast.FuncType  // of a function
	doc        *ast.CommentGroup
	file       *ast.File
	systems    []string // the aliasSystems that have it
}

// exportedNames parses the package in dir for each of aliasSystems.
func exportedNames(dir string) (map[string]*declaration, error) {
	names := make(map[string]*declaration)
	for _, goos := range aliasSystems {
		context := build.Default
		context.GOOS = goos
		pkg, err := context.ImportDir(dir, 0)
		if err != nil && len(pkg.IgnoredGoFiles) == 0 {
			return nil, err
		}
		for _, name := range pkg.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.ParseComments)
			if err != nil {
				return nil, err
			}
			for _, d := range declarations(file) {
				if !token.IsExported(d.name) {
					continue
				}
				if names[d.name] == nil {
					d.file = file
					names[d.name] = &d
				}
				names[d.name].systems = append(names[d.name].systems, goos)
			}
		}
	}
	return names, nil
}

// declarations returns the top-level names of a file, without methods.
func declarations(file *ast.File) (all []declaration) {
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil {
				all = append(all, declaration{name: decl.Name.Name, kind: token.FUNC, typeParams: decl.Type.TypeParams, signature: decl.Type, doc: decl.Doc})
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					all = append(all, declaration{name: spec.Name.Name, kind: token.TYPE, typeParams: spec.TypeParams, doc: decl.Doc})
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						all = append(all, declaration{name: name.Name, kind: decl.Tok, doc: decl.Doc})
					}
				}
			}
		}
	}
	return all
}

const (
	deprecatedComment = `// Package %[1]s is for programs that were written against an earlier release.
// It forwards to [%[2]s], and gains no new names.
//
// Deprecated: It is a part of dist's implementation. Tests use [github.com/distkit/dist].
`
	enginesComment = `// Package %[1]s is for authors of engines; tests do not need it.
// It forwards to [%[2]s], which has the documentation:
//
//	go doc -all %[2]s
`
)

var deprecation = regexp.MustCompile(`(?m)^Deprecated: .*`)

// aliasFile returns a file that forwards decls. The one without a constraint has the package comment.
func (m move) aliasFile(constraint string, decls []*declaration) ([]byte, error) {
	name, target := path.Base(m.from), mainModule+"/"+m.to
	var b bytes.Buffer
	b.WriteString("// Code generated by \"GOWORK=off go run -C .ci/api . -aliases\". DO NOT EDIT.\n\n")
	switch {
	case constraint != "":
		fmt.Fprintf(&b, "//go:build %s\n\n", constraint)
	case m.forEngines:
		fmt.Fprintf(&b, enginesComment, name, target)
	default:
		fmt.Fprintf(&b, deprecatedComment, name, target)
	}
	fmt.Fprintf(&b, "package %s\n\n", name)
	if len(decls) == 0 {
		return format.Source(b.Bytes())
	}

	b.WriteString("//lint:file-ignore SA1019 deprecated names are forwarded, too\n\n")

	var standard, others []string
	for _, d := range decls {
		for _, spec := range d.imports() {
			if strings.Contains(spec, ".") {
				others = append(others, spec)
			} else {
				standard = append(standard, spec)
			}
		}
	}
	// format sorts the imports, and removes duplicates.
	fmt.Fprintf(&b, "import (\n%s\n\nimpl %q\n%s\n)\n", strings.Join(standard, "\n"), target, strings.Join(others, "\n"))

	for _, kind := range []token.Token{token.CONST, token.VAR, token.TYPE, token.FUNC} {
		var lines []string
		for _, d := range decls {
			if d.kind != kind {
				continue
			}
			if notice := deprecation.FindString(d.doc.Text()); notice != "" {
				lines = append(lines, "// "+notice)
			}
			lines = append(lines, d.forwarder())
		}
		switch {
		case kind == token.FUNC:
			b.WriteString("\n" + strings.Join(lines, "\n"))
		case len(lines) > 0:
			fmt.Fprintf(&b, "\n%s (\n%s\n)\n", kind, strings.Join(lines, "\n"))
		}
	}
	return format.Source(b.Bytes())
}

// imports returns the import specs that the forwarder of d needs.
func (d *declaration) imports() (specs []string) {
	used := make(map[string]bool)
	note := func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok {
			used[text(s.X)] = true
		}
		return true
	}
	if d.signature != nil {
		ast.Inspect(d.signature, note)
	} else if d.typeParams != nil {
		ast.Inspect(d.typeParams, note)
	}
	for _, spec := range d.file.Imports {
		if spec.Name != nil && used[spec.Name.Name] || spec.Name == nil && used[path.Base(strings.Trim(spec.Path.Value, `"`))] {
			specs = append(specs, text(spec))
		}
	}
	return specs
}

// forwarder returns the function that calls d, or the spec that gives d its old name.
func (d *declaration) forwarder() string {
	declared, target := d.name, "impl."+d.name
	if d.typeParams != nil {
		params, args := parameters(d.typeParams)
		declared, target = declared+"["+params+"]", target+"["+args+"]"
	}
	if d.kind != token.FUNC {
		return declared + " = " + target
	}
	params, args := parameters(d.signature.Params)
	results, call := "", target+"("+args+")"
	if d.signature.Results != nil {
		results, call = strings.TrimPrefix(text(&ast.FuncType{Results: d.signature.Results}), "func()"), "return "+call
	}
	return fmt.Sprintf("func %s(%s)%s { %s }\n", declared, params, results, call)
}

// parameters returns a list of parameters with a name for each, and the arguments that pass them on.
func parameters(list *ast.FieldList) (params, args string) {
	var declared, passed []string
	for _, field := range list.List {
		var names []string
		for i := range max(len(field.Names), 1) {
			name := fmt.Sprintf("p%d", len(passed))
			if field.Names != nil && field.Names[i].Name != "_" {
				name = field.Names[i].Name
			}
			names, passed = append(names, name), append(passed, name)
		}
		if _, variadic := field.Type.(*ast.Ellipsis); variadic {
			passed[len(passed)-1] += "..."
		}
		declared = append(declared, strings.Join(names, ", ")+" "+text(field.Type))
	}
	return strings.Join(declared, ", "), strings.Join(passed, ", ")
}

// text returns the source of a node.
func text(node ast.Node) string {
	var b strings.Builder
	format.Node(&b, token.NewFileSet(), node) // fails only if the writer does
	return b.String()
}
