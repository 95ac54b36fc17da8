package stores

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A finding is a symptom, and a model of a crash that leads to it.
type finding struct {
	model, symptom string
	in             releases
}

// releases says which releases have a finding: the release in go.mod, the release in other.work, both, or neither.
type releases int

const (
	both releases = iota
	pinned
	other
	neither
)

var otherBuild = flag.Bool("other", false, "the test was built with GOWORK=other.work")

// headline matches the first line of a failure that Crashes reports.
var headline = regexp.MustCompile(`\Aexplore: .* crash points? \((.*?)\): (.*)`)

// expect returns a testing.TB that logs what Crashes finds, and fails the test if a finding is
// missing, or is there in the wrong release. A test of your own store passes t to Crashes.
func expect(t *testing.T, want ...finding) testing.TB {
	c := &catcher{TB: t}
	t.Cleanup(func() {
		for _, w := range want {
			found := slices.ContainsFunc(c.found, func(f finding) bool {
				return strings.Contains(f.model, w.model) && strings.Contains(f.symptom, w.symptom)
			})
			if expected := w.in == both || w.in != neither && (w.in == other) == *otherBuild; found != expected {
				t.Errorf("%q after a crash of model %s: found %v, want %v", w.symptom, w.model, found, expected)
			}
		}
	})
	return c
}

type catcher struct {
	testing.TB
	found []finding
}

func (c *catcher) Errorf(format string, args ...any) {
	c.Helper()
	text := fmt.Sprintf(format, args...)
	if m := headline.FindStringSubmatch(text); m != nil {
		c.found = append(c.found, finding{model: m[1], symptom: m[2]})
		c.Log(text)
	} else if strings.HasSuffix(text, "[subsector]") { // Logf has had the finding
		c.Log(text)
	} else {
		c.TB.Error(text)
	}
}

// Logf also collects the failures after a tear within a sector, which Crashes only logs before its verdict.
func (c *catcher) Logf(format string, args ...any) {
	c.Helper()
	if m := headline.FindStringSubmatch(fmt.Sprintf(format, args...)); m != nil && strings.Contains(m[1], "subsector") {
		c.found = append(c.found, finding{model: m[1], symptom: m[2]})
	}
	c.TB.Logf(format, args...)
}

// A binary can have only one release of a module, so the other releases need their own build.
func TestOtherReleases(t *testing.T) {
	work, err := filepath.Abs("other.work")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-v", "-run=Badger1847|Buntdb|Goleveldb", "-other")
	cmd.Env = append(os.Environ(), "GOWORK="+work)
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
}
