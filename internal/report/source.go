package report

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// maxSource is the size of the largest source file that is read, in bytes.
const maxSource = 4 << 20

// A sources reads lines of the source files that a run was built from.
type sources struct {
	start time.Time // when the run started; zero if unknown
	files map[string][]string
}

func newSources(r *Run) *sources {
	start, _ := time.Parse(time.RFC3339, r.Start)
	return &sources{start: start, files: make(map[string][]string)}
}

// line returns the source line at an absolute file:line, without surrounding white space. It
// returns "" if there is no such line, or if the file has changed since the run. It reads only Go
// files, whatever the events file names.
func (s *sources) line(at string) string {
	i := strings.LastIndexByte(at, ':')
	if i < 0 || !strings.HasSuffix(at[:i], ".go") || !filepath.IsAbs(at[:i]) {
		return ""
	}
	name := at[:i]
	lines, ok := s.files[name]
	if !ok {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && info.Size() <= maxSource && info.ModTime().Before(s.start) {
			b, _ := os.ReadFile(name)
			lines = strings.Split(string(b), "\n")
		}
		s.files[name] = lines
	}
	n, err := strconv.Atoi(at[i+1:])
	if err != nil || n < 1 || n > len(lines) {
		return ""
	}
	return printable(strings.TrimSpace(lines[n-1]))
}
