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
	if want := readFile(t, filepath.FromSlash("examples/quorum/quorum_test.go")); code != want {
		t.Errorf("the README shows\n%s\nand not examples/quorum/quorum_test.go", code)
	}
}

// The README and the manual stay short enough to read. Text that is generated from tables does not
// count, and neither do the pages for contributors.
func TestLengthOfTheManual(t *testing.T) {
	t.Chdir(root)
	generated := regexp.MustCompile(`(?s)\A<!-- Generated .*|<!-- \w+ -->\n.*?<!-- /\w+ -->`)
	for name, part := range map[string]struct {
		pages []string
		limit int
	}{
		"the README": {[]string{"README.md"}, 1250},
		"the manual": {manualFiles(t), 40_000},
	} {
		words := 0
		for _, page := range part.pages {
			if filepath.Ext(page) == ".md" && filepath.Base(filepath.Dir(page)) != "contributing" {
				words += len(strings.Fields(generated.ReplaceAllString(readFile(t, page), "")))
			}
		}
		t.Logf("%s has %d words", name, words)
		if words == 0 || words > part.limit {
			t.Errorf("%s has %d words, and the limit is %d: leave a topic out, or put it into a doc comment", name, words, part.limit)
		}
	}
}

// The manual's first page lists all others.
func TestContents(t *testing.T) {
	t.Chdir(root)
	contents := readFile(t, "docs/README.md")
	for _, file := range manualFiles(t) {
		page := strings.TrimPrefix(filepath.ToSlash(file), "docs/")
		if filepath.Ext(page) == ".md" && page != "README.md" && !strings.Contains(contents, "]("+page+")") {
			t.Errorf("docs/README.md does not list %s", page)
		}
	}
}

// manualFiles returns the files below docs.
func manualFiles(t *testing.T) (files []string) {
	t.Helper()
	err := filepath.WalkDir("docs", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// Links in pages lead to a file, and to a heading that it has. So do the pages that messages, comments, scripts and
// golden files name.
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
		case d.IsDir():
			// The files of earlier releases name the pages of those releases.
			if d.Name() == ".git" || filepath.ToSlash(name) == "testdata/released" {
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
		case d.Type().IsRegular() && filepath.Ext(name) != ".png":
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
	for _, file := range manualFiles(t) {
		if !linked[file] {
			t.Errorf("nothing links to %s", file)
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
