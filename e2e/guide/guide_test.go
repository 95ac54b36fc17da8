// Package guide holds the manual in docs to what its pages say. It has tests only.
package guide

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/script"
)

// pages have commands. Those of a page are run in a directory of examples/guide: a
// copy, in a module without a workspace. The page without one brings its own files and
// begins from nothing.
var pages = map[string]string{
	"more-tools.md": "flake",
	"tutorial.md":   "",
}

// TestOtherPagesHaveNoCommands is quick, so that an edit of any page need not run TestGuide.
func TestOtherPagesHaveNoCommands(t *testing.T) {
	for name, text := range manual(t, script.Repository(t)) {
		if _, ok := pages[name]; !ok && slices.ContainsFunc(blocksOf(text), func(b block) bool { return b.runs() }) {
			t.Errorf("%s has commands, and is not in the table of TestGuide", name)
		}
	}
}

// TestGuide does what the pages say, to the letter: commands of a block "sh" have to
// succeed; a block "console" has commands, after "$ ", and lines that each of them
// prints. What only takes time is left out: see replace. TestWorkflow runs the CI workflow.
func TestGuide(t *testing.T) {
	testenv.NeedExtended(t)
	root := script.Repository(t)
	goenv := script.GoEnv(t, "GOMODCACHE", "GOCACHE", "GOPROXY")
	caches, proxy := goenv[:2], goenv[2]
	tidy := script.Tidy(t, root)
	for name, text := range manual(t, root) {
		dir, ok := pages[name]
		if !ok {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Not below the directory of the tests: a test that reads in its own
			// module would not be cached. The path has a space.
			home, err := os.MkdirTemp("", "dist guide ")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { os.RemoveAll(home) })
			s := &session{t: t, dir: filepath.Join(home, "src"), replace: strings.NewReplacer(
				"/path/to/dist", root, "go mod tidy", tidy,
				"DIST_EXPLORE=2m ", "DIST_EXPLORE=2m DIST_EXPLORE_SHRINK=3s DIST_SEED=1 ",
				"DIST_EXPLORE=10s ", "DIST_EXPLORE=1s DIST_SEED=1 ",
			)}
			s.env = append(os.Environ(), "HOME="+home, "XDG_CACHE_HOME=", "TMPDIR="+home, "CI=", "GITHUB_ACTIONS=")
			s.env = append(append(s.env, script.Offline...), caches...)
			if dir == "" { // it runs go mod tidy, which may look for tests of dependencies
				s.env = append(s.env, "GOFLAGS=", proxy)
				s.env = append(s.env, "DIST_STRICT=1", `DIST_ACCEPT_GAPS=["fault", "order:overlap"]`) // its only gaps are those of the machine
				err = os.Mkdir(s.dir, 0o777)
			} else {
				err = copyExamples(s.dir, root)
				s.dir = filepath.Join(s.dir, "guide", dir)
			}
			if err != nil {
				t.Fatal(err)
			}
			s.follow(text, dir == "")
		})
	}
}

// TestReadme runs the README's commands in reading order: the first block in this checkout, the
// others in a new module that has only the README's test.
func TestReadme(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	root := script.Repository(t)
	page, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := blocksOf(string(page))
	if len(blocks) < 4 || blocks[0].language != "go" || blocks[1].language != "sh" || blocks[2].language != "text" {
		t.Fatal("the README does not begin with a test, commands and their output")
	}
	s := &session{t: t, dir: root, env: append(os.Environ(), "GOWORK="), replace: strings.NewReplacer("/path/to/dist", root, "go mod tidy", script.Tidy(t, root))}
	demo, suite, _ := strings.Cut(blocks[1].text, "\n")
	if !strings.HasPrefix(suite, "go test ./... ") { // which is running now
		t.Errorf("the second command is %q", suite)
	}
	s.console(block{text: "$ " + demo + "\n" + blocks[2].text, line: blocks[2].line})

	s.dir = t.TempDir()
	s.write("quorum/quorum_test.go", blocks[0].text)
	commands := "go mod init example.com/try\n"
	for _, b := range blocks[3:] {
		if b.language == "sh" {
			commands += b.text
		}
	}
	if out, err := s.run(commands); err != nil || !regexp.MustCompile(`(?m)^ok\s+example.com/try/quorum`).MatchString(out) {
		t.Errorf("%v\n%s\n%s", err, commands, out)
	}
}

// manual returns the written pages, by their paths below docs.
func manual(t *testing.T, root string) map[string]string {
	t.Helper()
	texts := readAll(t, os.DirFS(filepath.Join(root, "docs")), ".", ".md")
	maps.DeleteFunc(texts, func(_, text string) bool {
		return strings.HasPrefix(text, "<!-- ") // generated, and held to the code elsewhere
	})
	return texts
}

// A block is fenced code of a page, with the line where it begins. A file is
// named by the line before it: "**name**".
type block struct {
	language, file, text string
	line                 int
}

// runs reports whether a block has commands.
func (b block) runs() bool { return b.language == "sh" || b.language == "console" }

func blocksOf(page string) (blocks []block) {
	named := regexp.MustCompile(`^\*\*([\w/]+\.\w+)\*\*$`)
	var b *block
	file := ""
	n := 0
	for line := range strings.Lines(page) {
		n++
		language, fence := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "```")
		switch {
		case fence && b == nil:
			b = &block{language: language, file: file, line: n}
		case fence:
			blocks = append(blocks, *b)
			b, file = nil, ""
		case b != nil:
			b.text += line
		case strings.TrimSpace(line) != "":
			file = ""
			if m := named.FindStringSubmatch(strings.TrimSpace(line)); m != nil {
				file = m[1]
			}
		}
	}
	return blocks
}

// A session is what somebody at a terminal does.
type session struct {
	t       *testing.T
	dir     string
	env     []string
	replace *strings.Replacer
}

// follow does what a page says, and writes the files that it shows if it brings
// its own.
func (s *session) follow(page string, files bool) {
	s.t.Helper()
	for _, b := range blocksOf(page) {
		switch {
		case b.file != "" && files:
			s.write(b.file, b.text)
		case b.language == "sh":
			if out, err := s.run(b.text); err != nil {
				s.t.Fatalf("line %d: %v\n%s\n%s", b.line, err, b.text, out)
			}
		case b.language == "console":
			s.console(b)
		}
	}
}

func (s *session) write(name, text string) {
	s.t.Helper()
	file := filepath.Join(s.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o777), os.WriteFile(file, []byte(text), 0o666)); err != nil {
		s.t.Fatal(err)
	}
}

func (s *session) run(commands string) (string, error) {
	cmd := exec.Command("sh", "-ec", s.replace.Replace(commands))
	cmd.Dir, cmd.Env = s.dir, s.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// console runs the commands of a block, whatever their status, and fails unless
// they print what the block has: times, numbers, ids and addresses are others
// each time, and "…" is what is left out.
func (s *session) console(b block) {
	s.t.Helper()
	out := ""
	for line := range strings.Lines(b.text) {
		line = strings.TrimSpace(line)
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			out, _ = s.run(command)
			out = strings.ReplaceAll(out, "DIST_STRICT=1 ", "") // printed commands carry this variable of the test
			continue
		}
		if line == "" || line == "…" || particular.MatchString(line) {
			continue
		}
		pattern := regexp.QuoteMeta(changing.ReplaceAllString(s.replace.Replace(line), "\x00"))
		pattern = strings.ReplaceAll(strings.ReplaceAll(pattern, "\x00", `\S+( \S+)?`), "…", ".*")
		pattern = regexp.MustCompile(`\s+`).ReplaceAllString(pattern, `\s+`)
		if !regexp.MustCompile(pattern).MatchString(out) {
			s.t.Errorf("line %d: %q is not what is printed:\n%s", b.line, line, out)
		}
	}
}

// particular matches the lines that describe the failure that one search happened to find.
var particular = regexp.MustCompile(`^(the value \d|\d+ steps?\b|\d+\. after )`)

// changing is what is another each time.
var changing = regexp.MustCompile(strings.Join([]string{
	`\b[0-9a-f]{8}([0-9a-f]{8})?\b`,             // a plan or a fingerprint
	`\b\d+ (trials?|steps?|operations|found)\b`, // a count of a search
	`stale read`,                         // or another anomaly
	`\b[a-z2-7]{16}\b`,                   // an id
	`(\d+m)?\d+(\.\d+)?(ns|µs|ms|s|h)\b`, // a duration
	`(/[\w.-]+){2,}`,                     // a path
	`127\.\d+\.\d+\.\d+:\d+`,             // an address
	`\b\d{3,}(\.\d+)?\b`,                 // a process
}, "|"))

// copyExamples makes a module of what the guide's examples are.
func copyExamples(dir, root string) error {
	for _, name := range []string{"guide", "quickstart"} {
		if err := os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join(root, "examples", name))); err != nil {
			return err
		}
	}
	// It needs libraries that this module does not have.
	if err := os.RemoveAll(filepath.Join(dir, "guide", "suites")); err != nil {
		return err
	}
	return script.WriteModule(dir, "github.com/distkit/dist/examples", root)
}
