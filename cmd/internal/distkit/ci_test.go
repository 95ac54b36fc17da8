package distkit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
)

// TestTellService is about what each service is told besides the summary.
func TestTellService(t *testing.T) {
	root := t.TempDir()
	page := filepath.Join(root, "summary.md")
	if err := os.Mkdir(filepath.Join(root, "m"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(root, "m")) // GitHub wants names from the root of the repository
	t.Setenv("GITHUB_WORKSPACE", root)
	t.Setenv("GITHUB_STEP_SUMMARY", page)
	s := summed(t, false,
		leaselog.Report{Package: "m/a", Ended: true, Tests: []leaselog.TestReport{{Test: "TestX", Outcome: "failed", Reason: "no room\nat all"}}},
		leaselog.Report{Package: "m/b", Ended: true, Tests: []leaselog.TestReport{{Test: "TestX/sub", Outcome: "skipped", Reason: "off"}}})
	told := func(asJSON bool, ci string) (lines []string) {
		var b strings.Builder
		s.tell(&b, asJSON, ci)
		lines = strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
		return lines[1:] // the first is the summary
	}
	onPage := func() string {
		b, err := os.ReadFile(page)
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		return string(b)
	}

	for _, ci := range []string{"", "CI", "GitLab CI"} {
		if lines := told(false, ci); len(lines) > 0 || onPage() != "" {
			t.Errorf("%q is told %q, and on a page %q", ci, lines, onPage())
		}
	}
	want := "::error file=m/a_test.go,line=12,title=TestX has no cluster::TestX of m/a: no room\n" +
		"::warning file=m/b_test.go,line=12,title=TestX/sub is skipped::TestX/sub of m/b: off"
	if got := strings.Join(told(false, github), "\n"); got != want {
		t.Errorf("GitHub is told\n%s\nwant\n%s", got, want)
	}
	first := onPage()
	for _, row := range []string{"| 0 | 0 | 0 | 0 | 0 ms | 0 ms |", "| TestX | m/a | failed | no room |", "| TestX/sub | m/b | skipped | off |"} {
		if !strings.Contains(first, "\n"+row+"\n") {
			t.Errorf("the page lacks %q:\n%s", row, first)
		}
	}
	// A program reads the JSON and nothing else; each run adds its own to the page.
	if lines := told(true, github); len(lines) > 0 || onPage() != first+first {
		t.Errorf("beside JSON GitHub is told %q, and on the page\n%s", lines, onPage())
	}
	// A page that cannot be written is no reason to fail.
	t.Setenv("GITHUB_STEP_SUMMARY", filepath.Join(root, "nowhere", "summary.md"))
	if lines := told(true, github); len(lines) != 1 || !strings.HasPrefix(lines[0], "distkit test: write the summary of this step: ") {
		t.Errorf("of a page that cannot be written: %q", lines)
	}
}

func TestAnnotate(t *testing.T) {
	t.Setenv("GITHUB_WORKSPACE", "")
	s := &summary{refused: []refusal{
		{pkg: "m/a", test: "TestX/100%,a:b", reason: "no room: 5% left", file: "a,b.go", line: 3},
		{pkg: "m/a", test: "TestY", skipped: true, reason: "a | b <c> `d`"},
	}}
	for i := range 2 * annotationsMost {
		s.refused = append(s.refused, refusal{pkg: "m/b", test: fmt.Sprintf("Test%d", i), reason: "x"})
	}
	var b strings.Builder
	s.annotate(&b)
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	for i, want := range []string{
		"::error file=a%2Cb.go,line=3,title=TestX/100%25%2Ca%3Ab has no cluster::TestX/100%25,a:b of m/a: no room: 5%25 left",
		"::warning title=TestY is skipped::TestY of m/a: a | b <c> `d`",
	} {
		if lines[i] != want {
			t.Errorf("line %d is\n%s\nwant\n%s", i, lines[i], want)
		}
	}
	if n := strings.Count(b.String(), "::error "); n != annotationsMost {
		t.Errorf("%d errors", n)
	}
	s.Failures = []failedTest{{"m/a", leaselog.TestFailure{Test: "TestZ", At: "z_test.go:7", Text: "k = 1;\nwant 2"}}}
	md := s.markdown()
	for _, want := range []string{"| TestY | m/a | skipped | a \\| b \\<c\\> \\`d\\` |\n", "| TestZ | m/a | z\\_test.go:7 | k = 1; |\n"} {
		if !strings.Contains(md, want) {
			t.Errorf("the table is broken: no %s in\n%s", want, md)
		}
	}
}

// Whatever tests and nodes are called or say, it is neither a command in the log nor markup on the page.
func TestTextStaysText(t *testing.T) {
	const text = "x\r::error::a ##[error]b \\| ![i](u) <img> \x1b[2J\n::error::c\n# d"
	page := filepath.Join(t.TempDir(), "summary.md")
	t.Setenv("GITHUB_STEP_SUMMARY", page)
	s := &summary{
		Packages: 1, Skipped: []reasonOf{{Reason: text}}, Cached: []string{text}, Artifacts: []artifactsDir{{"m", text}},
		Idle: []remark{{text, text, text}}, Lost: []remark{{text, text, text}}, refused: []refusal{{text, text, true, text, text, 1}},
	}
	for range 4 * maxRows {
		s.Failures = append(s.Failures, failedTest{text, leaselog.TestFailure{Test: text, At: text, Text: strings.Repeat("x", 6000)}})
	}
	for _, asJSON := range []bool{true, false} {
		os.Remove(page)
		var b strings.Builder
		s.tell(&b, asJSON, github)
		for line := range strings.Lines(b.String()) {
			own := strings.HasPrefix(line, "dist: ") || strings.HasPrefix(line, "::warning file=") || asJSON && json.Valid([]byte(line))
			if !own || strings.ContainsAny(line, "\r\x1b") || strings.Contains(line, "##[") {
				t.Errorf("in the log: %.200q", line)
			}
		}
	}
	md, err := os.ReadFile(page)
	if err != nil || len(md) > 1<<20 || !bytes.Contains(md, []byte("\nand 150 more\n")) {
		t.Fatalf("a page of %d bytes: %v", len(md), err)
	}
	if markup := regexp.MustCompile(`(?m)[\[<\r\x1b]|^(# |::)|\| !`).Find(regexp.MustCompile(`\\.`).ReplaceAll(md, nil)); markup != nil {
		t.Errorf("the page has %q:\n%.2000s", markup, md)
	}
}
