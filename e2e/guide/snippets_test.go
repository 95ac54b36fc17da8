package guide

import (
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/script"
)

func init() { testenv.UseLazyGC() }

// givenFile declares the packages and names that snippets use without declaring them.
const givenFile = "e2e/guide/testdata/given.go"

// TestSnippetsCompile checks every Go block of every Markdown file in the repository. A block may use
// only what its page or givenFile declares. An excerpt of a file under examples may also use that
// file's imports. The tutorial's files are compiled by TestGuide.
func TestSnippetsCompile(t *testing.T) {
	testenv.NeedExtended(t)
	repo := os.DirFS(script.Repository(t))
	c := newCompiler(t, repo)

	t.Run("manual", func(t *testing.T) {
		count := 0
		for name, text := range readAll(t, repo, ".", ".md") {
			blocks := goBlocks(text)
			for _, b := range blocks {
				count++
				if err := c.check(name, b, blocks); err != nil {
					t.Errorf("%s:%d: the snippet does not compile:\n%v\nFix it, or declare on its page what it uses.", name, b.line, err)
				}
			}
		}
		if count < 50 {
			t.Errorf("found only %d snippets", count)
		}
	})

	for _, test := range []struct{ name, code, want string }{
		{"statements", "c := dist.Require(t)\n…\nc.Heal()", ""},
		{"declaration and its use", "func start(context.Context, int) (int, error) { … }\ndist.Call(ctx, n, start, 1)", ""},
		{"start of a function", "func size() int {\n\tt.Run(\"\", func(t *testing.T) {", ""},
		{"declared in another block", "dist.Do(ctx, n, put, \"x\")", ""},
		{"does not fit another block", "dist.Do(ctx, n, put, 1)", "cannot use 1"},
		{"declared nowhere", "dist.Do(ctx, n, get, 1)", "undefined: get"},
		{"excerpt that calls a helper", "c.Serve(ctx, serve)", "undefined: serve"},
		{"excerpt", "gomega.RegisterFailHandler(ginkgo.Fail)", ""},
		{"changed excerpt", "gomega.RegisterFailHandler(ginkgo.Fails)", "page.md:3:1: undefined: gomega"},
		{"misspelled method", "n.Kill()\nn.Restrat(ctx)", "page.md:4:3: n.Restrat undefined"},
		{"wrong argument", "func f() {}\n\nn.Restart(t)", "page.md:5:11: cannot use t"},
		{"missing argument", "func TestX(t *testing.T) {\n\t…\n\tn.Restart()", "page.md:5:12: not enough arguments"},
		{"wrong result", "addr, err := n.Addr(\"http\")", "page.md:3:14: assignment mismatch"},
		{"missing return", "func f() int {}", "missing return"},
		{"missing import", "package p\n\nimport \"os\"\n\nvar _ = fmt.Sprint(os.Args)", "page.md:7:9: undefined: fmt"},
		{"syntax", "n.Kill()\nn.Restart(ctx))", "page.md:4:15: expected"},
	} {
		t.Run(test.name, func(t *testing.T) {
			blocks := goBlocks("- In a list:\n  ```go\n" + test.code + "\n  ```\n```go\nfunc put(context.Context, string) error { … }\n```\n")
			err := c.check("page.md", blocks[0], blocks)
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want %q", err, test.want)
			}
		})
	}
}

// goBlocks returns the Go snippets of a page, including those indented under a list item, but no named files.
func goBlocks(page string) []block {
	page = regexp.MustCompile("(?m)^[ \t]+```").ReplaceAllString(page, "```")
	return slices.DeleteFunc(blocksOf(page), func(b block) bool { return b.language != "go" && b.language != "golang" || b.file != "" })
}

// readAll returns the files under dir that have the extension ext, by path.
func readAll(t *testing.T, repo fs.FS, dir, ext string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := fs.WalkDir(repo, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == dir:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name()[0] == '.'):
			return fs.SkipDir
		case path.Ext(name) == ext:
			text, err := fs.ReadFile(repo, name)
			files[name] = string(text)
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// A compiler type-checks snippets.
type compiler struct {
	fset     *token.FileSet
	examples []string // the files under examples, unindented
	given    string   // the source of givenFile
	imports  string   // its imports, on one line
	importer types.Importer
}

func newCompiler(t *testing.T, repo fs.FS) *compiler {
	t.Helper()
	given, err := fs.ReadFile(repo, givenFile)
	if err != nil {
		t.Fatal(err)
	}
	c := &compiler{fset: token.NewFileSet(), given: string(given)}
	for _, text := range readAll(t, repo, "examples", ".go") {
		c.examples = append(c.examples, unindent(text))
	}
	file, err := parser.ParseFile(c.fset, givenFile, given, 0)
	if err != nil {
		t.Fatal(err)
	}
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f={{.ImportPath}}\t{{.Export}}\t{{.Dir}}")
	list.Stderr = t.Output()
	for _, spec := range file.Imports {
		c.imports += "import " + spec.Path.Value + ";"
		list.Args = append(list.Args, strings.Trim(spec.Path.Value, `"`))
	}
	out, err := list.Output()
	if err != nil {
		t.Fatalf("building the imports of %s: %v", givenFile, err)
	}
	exports := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		exports[fields[0]] = fields[1]
		// Reading the directory makes go test discard its cached result when the package changes.
		if _, err := os.ReadDir(fields[2]); err != nil {
			t.Fatal(err)
		}
	}
	c.importer = importer.ForCompiler(c.fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("%s does not import it", givenFile)
		}
		return os.Open(exports[path])
	})
	return c
}

// unindent strips the indentation from every line, and puts a newline before the first.
func unindent(code string) string {
	return indentation.ReplaceAllString("\n"+code, "\n")
}

var (
	indentation   = regexp.MustCompile(`\n[ \t]+`)
	packageClause = regexp.MustCompile(`(?m)^package \w+`)
	importDecl    = regexp.MustCompile(`(?m)^import\b`)
	unused        = regexp.MustCompile(`(declared|imported)( as \w+)? and not used`)
)

// check returns the compile errors of a block, with their positions in the page. all is every block of the page. Unused
// variables and imports are allowed, "…" stands for omitted statements, and the block may stop in the middle of a function.
func (c *compiler) check(page string, b block, all []block) error {
	snippet, err := c.parse(page, b)
	if err != nil {
		return err
	}
	given, err := parser.ParseFile(c.fset, givenFile, c.given, 0)
	if err != nil {
		return err
	}
	files := []*ast.File{snippet}
	for _, other := range all {
		if other == b {
			continue
		}
		if file, err := c.parse("elsewhere", other); err == nil {
			files = append(files, file)
		}
	}
	files = append(files, given)
	// The first declaration of a name counts.
	seen := make(map[string]bool)
	for _, file := range files {
		for _, name := range declared(file) {
			if seen[name.Name] {
				name.Name = "_"
			}
			seen[name.Name] = true
		}
	}
	// This module does not depend on all that the examples import, so those uses are compiled only there.
	source, excerpt := "", unindent(b.text)
	if i := slices.IndexFunc(c.examples, func(file string) bool { return strings.Contains(file, excerpt) }); i >= 0 {
		source = c.examples[i]
	}
	var errs []error
	config := types.Config{Importer: c.importer, Error: func(err error) {
		e := err.(types.Error)
		name, undefined := strings.CutPrefix(e.Msg, "undefined: ")
		switch {
		case e.Pos < snippet.FileStart || e.Pos > snippet.FileEnd:
		case unused.MatchString(e.Msg):
		case e.Msg == "missing return" && unclosed(b.text) != "":
		case undefined && imports(source, name):
		case source != "" && strings.Contains(e.Msg, "has no field or method"): // of an embedded type from such a package
		default:
			errs = append(errs, err)
		}
	}}
	config.Check("snippet", c.fset, files, nil)
	return errors.Join(errs...)
}

// imports reports whether an unindented file imports a package of that name.
func imports(file, name string) bool {
	return regexp.MustCompile(`(?m)^(` + name + ` ".*|".*[/"](go-)?` + name + `(/v\d+|[.-]go)?)"$`).MatchString(file)
}

// parse parses a block of page as any number of declarations followed by any number of statements.
func (c *compiler) parse(page string, b block) (*ast.File, error) {
	code := strings.ReplaceAll(packageClause.ReplaceAllString(b.text, ""), "…", "panic(0)")
	code += unclosed(code)
	line := b.line + 1
	header := "package snippet;"
	if !importDecl.MatchString(code) {
		header += c.imports
	}
	lines := strings.SplitAfter(code, "\n")
	var furthest *scanner.Error // the split that parses furthest is the intended one
	for split := len(lines); split >= 0; split-- {
		source := fmt.Sprintf("%s\n//line %s:%d:1\n%s\nfunc _() {\n//line %[2]s:%[5]d:1\n%s\n}",
			header, page, line, strings.Join(lines[:split], ""), line+split, strings.Join(lines[split:], ""))
		file, err := parser.ParseFile(c.fset, "", source, 0)
		if err == nil {
			return file, nil
		}
		if first := err.(scanner.ErrorList)[0]; furthest == nil || first.Pos.Line >= furthest.Pos.Line {
			furthest = first
		}
	}
	return nil, furthest
}

// declared returns the package-level names that a file declares.
func declared(file *ast.File) (names []*ast.Ident) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			if n.Recv == nil {
				names = append(names, n.Name)
			}
		case *ast.TypeSpec:
			names = append(names, n.Name)
		case *ast.ValueSpec:
			names = append(names, n.Names...)
		}
		return false
	})
	return names
}

// unclosed returns the brackets that code leaves open, as the text that closes them.
func unclosed(code string) (closers string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)
	for {
		switch _, tok, _ := s.Scan(); tok {
		case token.LBRACE:
			closers = "}" + closers
		case token.LPAREN:
			closers = ")" + closers
		case token.RBRACE, token.RPAREN:
			closers = strings.TrimPrefix(closers, tok.String())
		case token.EOF:
			return closers
		}
	}
}
