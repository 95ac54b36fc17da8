package repo_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The README shows a whole test that can be pasted: one of the examples.
func TestReadme(t *testing.T) {
	t.Chdir(root)
	_, code, _ := strings.Cut(readFile(t, "README.md"), "```go\n")
	code, _, _ = strings.Cut(code, "```")
	if want := readFile(t, filepath.FromSlash("examples/note/note_test.go")); code != want {
		t.Errorf("the README shows\n%s\nand not examples/note/note_test.go", code)
	}
}

// Links between the documents lead to a file, and to a heading that it has.
func TestDocumentsLinkToFiles(t *testing.T) {
	t.Chdir(root)
	docs, err := filepath.Glob("docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	link := regexp.MustCompile(`\]\(([^)#]*)(?:#([^)]*))?\)`)
	code := regexp.MustCompile("(?s)\n```.*?\n```|`[^`\n]*`") // New[op](t) is none
	for _, doc := range append(docs, "docs/tutorial.md", "README.md", "SECURITY.md", "examples/README.md") {
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(readFile(t, doc), ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			to := doc
			if m[1] != "" {
				to = filepath.Join(filepath.Dir(doc), m[1])
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s links to %s: %v", doc, m[1], err)
			} else if m[2] != "" && !slices.Contains(anchors(readFile(t, to)), m[2]) {
				t.Errorf("%s links to %s, which has no heading #%s", doc, to, m[2])
			}
		}
	}
}

// anchors returns the names by which the headings of a page can be linked to.
func anchors(page string) (names []string) {
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		name := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(m[1]), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	return names
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
