package corpus

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// gitTimeout keeps a stuck file system from holding up a test for a mere warning.
const gitTimeout = 10 * time.Second

// Ignored returns a warning with its remedy if git ignores any of the entries, and otherwise "". The common .gitignore line
// "dist/" matches at any depth. Without git or a repository, nothing is ignored.
func (c Corpus) Ignored(entries ...*Entry) string {
	if len(entries) == 0 {
		return ""
	}
	var paths strings.Builder
	for _, e := range entries {
		paths.WriteString(filepath.Base(e.Path) + "\x00")
	}
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()
	git := exec.CommandContext(ctx, "git", "check-ignore", "--verbose", "--stdin", "-z")
	git.Dir, git.Stdin = c.abs(c.Dir), strings.NewReader(paths.String())
	out, _ := git.Output()
	for match := range slices.Chunk(strings.Split(string(out), "\x00"), 4) {
		if len(match) < 4 || strings.HasPrefix(match[2], "!") {
			continue
		}
		rules, line, pattern, name := match[0], match[1], match[2], match[3]
		return fmt.Sprintf("git ignores %s because of %q in %s:%s, so it will not be committed: use git add -f, or add this below that line: %s",
			filepath.Join(c.Dir, name), pattern, rules, line, exception(pattern))
	}
	return ""
}

// exception returns the .gitignore line that exempts plans from a pattern. Git does not look into an ignored directory, so the
// line has to name the directory that the pattern has matched.
func exception(pattern string) string {
	switch path.Base(pattern) {
	case "dist", "dist*":
		return "!**/testdata/dist/"
	case "testdata":
		return "!testdata/"
	}
	return "!**/testdata/**"
}
