package guide

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/testenv/script"
)

// TestGuideShowsTheExamples checks that each complete test in the manual is copied from the examples, which are tested: a whole
// file, or consecutive lines of a file. A test with omissions is marked with "…".
func TestGuideShowsTheExamples(t *testing.T) {
	root := script.Repository(t)
	var sources []string
	for _, name := range []string{"guide", "grpc", "bugs", "containers"} {
		err := filepath.WalkDir(filepath.Join(root, "examples", name), func(path string, e os.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				var b []byte
				b, err = os.ReadFile(path)
				sources = append(sources, string(b))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	whole := regexp.MustCompile(`(?m)^func Test\w+\(t `)
	shown := 0
	for name, text := range manual(t, root) {
		for _, b := range blocksOf(text) {
			if b.file != "" || b.language != "yaml" && !whole.MatchString(b.text) || strings.Contains(b.text, "…") {
				continue
			}
			shown++
			if !slices.ContainsFunc(sources, func(source string) bool { return strings.Contains("\n"+source, "\n"+b.text) }) {
				t.Errorf("docs/%s: the block at line %d is not in examples/guide, examples/grpc, examples/bugs or examples/containers:\n%s", name, b.line, b.text)
			}
		}
	}
	if shown < 5 {
		t.Errorf("only %d tests are shown", shown)
	}
}

// TestSnippetsFitConfiguration checks that on a page that defines programs in TOML, the directives name only those programs
// or presets, and the Go code names only their ports.
func TestSnippetsFitConfiguration(t *testing.T) {
	for name, text := range manual(t, script.Repository(t)) {
		for _, missing := range unconfigured(text) {
			t.Errorf("docs/%s uses %s, which its configuration lacks", name, missing)
		}
	}
	const page = "```toml\n[program.kv]\nports = [\"client\"]\n```\n```go\n//dist:nodes=1 program=store\nn.Addr(\"http\"), n.Addr(\"client\")\n```\n"
	if got, want := unconfigured(page), []string{"program=store", `Addr("http")`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// unconfigured returns the uses of programs and ports that a page's configuration lacks, if it has one.
func unconfigured(page string) (missing []string) {
	code := make(map[string]string) // by language
	for _, b := range blocksOf(page) {
		code[b.language] += b.text
	}
	if !strings.Contains(code["toml"], "[program.") {
		return nil
	}
	for _, name := range preset.Names() {
		if strings.Contains(code["go"], "program="+name) && !strings.Contains(code["toml"], "[program."+name+"]") {
			code["toml"] += string(preset.Text(name))
		}
	}
	for _, rule := range []struct{ use, declaration string }{
		{`program=([\w-]+)`, `\[program\.%s\]`},
		{`Addrs?\("(\w+)"\)`, `\bports\b.*\b%s\b`},
	} {
		for _, m := range regexp.MustCompile(rule.use).FindAllStringSubmatch(code["go"], -1) {
			if !regexp.MustCompile(fmt.Sprintf(rule.declaration, m[1])).MatchString(code["toml"]) {
				missing = append(missing, m[0])
			}
		}
	}
	return missing
}

// TestAdapterSignatures checks the interfaces that the guide shows against the source of package workload,
// where optional methods are in comments.
func TestAdapterSignatures(t *testing.T) {
	repo := os.DirFS(script.Repository(t))
	var source string
	for _, text := range readAll(t, repo, "workload", ".go") {
		source += text
	}
	page := manual(t, script.Repository(t))["checking.md"]
	methods := regexp.MustCompile(`(?m)^\t([A-Z]\w+\(.*)$`).FindAllStringSubmatch(page, -1)
	for _, m := range methods {
		if !strings.Contains(source, strings.ReplaceAll(m[1], "workload.", "")) {
			t.Errorf("package workload has no method %s", m[1])
		}
	}
	if len(methods) < 8 {
		t.Errorf("the guide shows only %d methods", len(methods))
	}
}
