package repo_test

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// oldCommand matches the command under its old name. The product is still called dist,
// so only a subcommand after the name identifies it.
var oldCommand = regexp.MustCompile(`(?m)(^|[^\w/.-]|\\n)dist (test|plan|up|down|ps|logs|dump|report|check|doctor|clean|completion|version|help|%s:)([^\w-]|$)`)

// storedOwners are values in the registry and in JSON. They keep the old name.
var storedOwners = strings.NewReplacer(`"dist up"`, "", `"dist test"`, "")

// TestDocumentsAndMessagesSayDistkit keeps the manual, the report and the strings of
// the source from telling users to run "dist": go tool dist is part of Go itself.
func TestDocumentsAndMessagesSayDistkit(t *testing.T) {
	t.Chdir(root)
	for text, want := range map[string]bool{
		"run `go tool dist report`": true, `"dist %s: %v"`: true, `"\ndist up: waits"`: true,
		"go tool distkit report": false, "dist reports it": false,
	} {
		if got := oldCommand.MatchString(text); got != want {
			t.Errorf("oldCommand matches %q: %t, want %t", text, got, want)
		}
	}
	checked := 0
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if d.IsDir() {
			if d.Name()[0] == '.' && name != ".github" || name == "torture" || path.Base(path.Dir(name)) == "testdata" {
				return fs.SkipDir
			}
			return nil
		}
		var texts []string
		switch path.Ext(name) {
		case ".md", ".html", ".js", ".toml", ".yml":
			texts = strings.Split(readFile(t, name), "\n")
		case ".go":
			if !strings.HasSuffix(name, "_test.go") {
				texts = stringLiterals(readFile(t, name))
			}
		}
		for _, text := range texts {
			checked++
			if oldCommand.MatchString(storedOwners.Replace(text)) {
				t.Errorf("%s: the command is called distkit: %s", name, text)
			}
		}
		return nil
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d lines and strings: %v", checked, err)
	}
}

// stringLiterals returns the string literals of a Go file, with their quotes.
func stringLiterals(source string) (literals []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), []byte(source), nil, 0)
	for {
		switch _, tok, literal := s.Scan(); tok {
		case token.EOF:
			return literals
		case token.STRING:
			literals = append(literals, literal)
		}
	}
}
