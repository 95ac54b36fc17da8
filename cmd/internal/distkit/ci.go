package distkit

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/internal/text/inert"
)

// github is the only service that reads more than the lines of its log.
const github = "GitHub Actions"

// annotationsMost is what GitHub shows of each kind for a step.
const annotationsMost = 10

// A refusal is a test that had no cluster.
type refusal struct {
	pkg, test string
	skipped   bool
	reason    string // one line
	file      string // of the requirement; "" if it is not known
	line      int
}

// annotate has GitHub show, in the files of a pull request, the tests that had
// no cluster: in the workflow commands that it looks for in a step's output.
func (s *summary) annotate(w io.Writer) {
	shown := make(map[bool]int)
	for _, r := range s.refused {
		if shown[r.skipped]++; shown[r.skipped] > annotationsMost {
			continue
		}
		kind, what := "error", "has no cluster"
		if r.skipped {
			kind, what = "warning", "is skipped"
		}
		at := ""
		if r.file != "" {
			at = fmt.Sprintf("file=%s,line=%d,", property(inWorkspace(r.file)), r.line)
		}
		fmt.Fprintf(w, "::%s %stitle=%s::%s\n", kind, at, property(r.test+" "+what), message(fmt.Sprintf("%s of %s: %s", r.test, r.pkg, r.reason)))
	}
}

// message and property are how a workflow command is escaped.
func message(text string) string {
	return strings.ReplaceAll(inert.Line(text), "%", "%25")
}

func property(text string) string {
	return strings.NewReplacer(":", "%3A", ",", "%2C").Replace(message(text))
}

// inWorkspace is a file's name as the repository has it.
func inWorkspace(file string) string {
	abs, err := filepath.Abs(file)
	if err != nil {
		return file
	}
	rel, err := filepath.Rel(os.Getenv("GITHUB_WORKSPACE"), abs)
	if err != nil || !filepath.IsLocal(rel) {
		return file
	}
	return filepath.ToSlash(rel)
}

// markdown is the summary for the page of a job.
func (s *summary) markdown() string {
	var b strings.Builder
	b.WriteString("### Distributed tests\n\n| tests on clusters | nodes started | reused | replaced | ready in (p50) | (p95) |\n|---|---|---|---|---|---|\n")
	fmt.Fprintf(&b, "| %d | %d | %d | %d | %g ms | %g ms |\n", s.Tests, s.Started, s.Reused, s.Replaced, s.P50, s.P95)
	var refused, failed, gaps, lost [][]string
	for _, r := range s.refused {
		outcome := "failed"
		if r.skipped {
			outcome = "skipped"
		}
		refused = append(refused, []string{r.test, r.pkg, outcome, r.reason})
	}
	for _, f := range s.Failures {
		failed = append(failed, []string{f.Test, f.Package, f.At, oneLine(f.Text)})
	}
	for _, gap := range s.Gaps {
		gaps = append(gaps, []string{gap.Text, gap.Package})
	}
	for _, l := range s.Lost {
		lost = append(lost, []string{l.Text, l.Test})
	}
	table(&b, refused, "without a cluster", "package", "", "why")
	table(&b, failed, "failed", "package", "where", "output")
	table(&b, gaps, "gap", "package")
	table(&b, lost, "lost coverage", "test")
	list := func(what string, packages []string) {
		if len(packages) > 0 {
			fmt.Fprintf(&b, "\n%s: %s\n", what, plainText(strings.Join(packages, ", "), maxList))
		}
	}
	list("Cached", s.Cached)
	list("Ended early", s.Unfinished)
	list("Cached, or not built", s.Unknown)
	return b.String()
}

// Limits that keep a summary below 1 MiB, above which GitHub shows none of it.
const (
	maxRows = 50
	maxRow  = 1200   // characters, shared by its cells
	maxList = 10_000 // likewise
)

// table writes a table, unless it has no rows.
func table(b *strings.Builder, rows [][]string, heads ...string) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(b, "\n| %s |\n%s|\n", strings.Join(heads, " | "), strings.Repeat("|---", len(heads)))
	for _, row := range rows[:min(len(rows), maxRows)] {
		for _, text := range row {
			fmt.Fprintf(b, "| %s ", plainText(text, maxRow/len(row)))
		}
		b.WriteString("|\n")
	}
	if n := len(rows) - maxRows; n > 0 {
		fmt.Fprintf(b, "\nand %d more\n", n)
	}
}

// plainText returns one line of Markdown that shows the first characters of a text as they are, apart from secrets.
func plainText(text string, limit int) string {
	var b strings.Builder
	for _, r := range inert.Line(text) {
		if limit--; limit < 0 {
			return b.String() + "…"
		}
		if strings.ContainsRune("\\`*_~[]<>&|$", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// stepSummary adds the summary to the file that the service names, if it does.
func (s *summary) stepSummary() error { return addStepSummary(s.markdown()) }

func addStepSummary(markdown string) error {
	name := os.Getenv("GITHUB_STEP_SUMMARY")
	if name == "" {
		return nil
	}
	f, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	if err == nil {
		_, err = f.WriteString(markdown)
		if closeErr := f.Close(); err == nil {
			err = closeErr
		}
	}
	if err != nil {
		return fmt.Errorf("write the summary of this step: %w", err)
	}
	return nil
}

// position finds where a test's requirement is.
func position(test, path string, packages []*generator.Package) (file string, line int) {
	top, _, _ := strings.Cut(test, "/")
	for _, p := range packages {
		for _, t := range p.Tests {
			if p.Path == path && t.Name == top {
				return t.Pos.Filename, t.Pos.Line
			}
		}
	}
	return "", 0
}
