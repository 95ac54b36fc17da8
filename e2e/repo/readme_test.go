package repo_test

import (
	"io/fs"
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

// The README and the guide stay short enough to read.
func TestLengthOfTheManual(t *testing.T) {
	t.Chdir(root)
	for pattern, limit := range map[string]int{"README.md": 1000, "docs/*.md": 15000} {
		pages, _ := filepath.Glob(pattern)
		words := 0
		for _, page := range pages {
			words += len(strings.Fields(readFile(t, page)))
		}
		if words == 0 || words > limit {
			t.Errorf("%s has %d words, and the limit is %d: move details to docs/reference", pattern, words, limit)
		}
	}
}

// Links in pages lead to a file, and to a heading that it has. So do the pages that messages and comments name.
func TestLinks(t *testing.T) {
	t.Chdir(root)
	link := regexp.MustCompile(`\]\(([^)#]*)(?:#([^)]*))?\)`)
	code := regexp.MustCompile("(?s)\n```.*?\n```|`[^`\n]*`") // New[op](t) is none
	mention := regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	linked := make(map[string]bool)
	check := func(from, to, anchor string) {
		linked[to] = linked[to] || from != to
		if _, err := os.Stat(to); err != nil {
			t.Errorf("%s links to %s: %v", from, to, err)
		} else if anchor != "" && !slices.Contains(anchors(readFile(t, to)), anchor) {
			t.Errorf("%s links to %s, which has no heading #%s", from, to, anchor)
		}
	}
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == ".git" || d.Name() == "testdata":
			if d.IsDir() {
				return fs.SkipDir
			}
		case filepath.Ext(name) == ".md":
			for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(readFile(t, name), ""), -1) {
				if m[1] == "" {
					check(name, name, m[2])
				} else if !strings.Contains(m[1], "://") {
					check(name, filepath.Join(filepath.Dir(name), m[1]), m[2])
				}
			}
		case filepath.Ext(name) == ".go" || filepath.Ext(name) == ".toml":
			for line := range strings.Lines(readFile(t, name)) {
				if !strings.Contains(line, "docs/") { // far faster than the expression
					continue
				}
				for _, m := range mention.FindAllStringSubmatch(line, -1) {
					check(name, filepath.FromSlash(m[1]), m[2])
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{"docs/*.*", "docs/reference/*"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			if !linked[file] {
				t.Errorf("nothing links to %s", file)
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
