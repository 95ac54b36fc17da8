package main

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The tests in this file check dist's own table against its checkout.

func realTable(t *testing.T) (tab *table, files []string) {
	t.Chdir("../..")
	tab, err := readTable(tableFile)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := takeSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	return tab, snapshot.paths()
}

func isSlow(s *step) bool { return s.tier == slowTier }

func TestEachFileHasAnOwner(t *testing.T) {
	tab, files := realTable(t)
	owners := filter(tab.steps, func(s *step) bool { return isSlow(s) && s.inputs != nil })
	for _, file := range files {
		// A test that is not extended needs no slow step: each run calls go test ./...
		if isQuickTest(files, file) && !isExtended(t, file) {
			continue
		}
		isOwned := slices.ContainsFunc(owners, func(s *step) bool { return tab.dependsOn(s, file) })
		if !isOwned && !tab.Unowned.match(file) && path.Ext(file) != ".md" {
			t.Errorf("no slow step depends on %s: add it to an area in %s, or to the list unowned", file, tableFile)
		}
	}
}

func TestEachPatternMatchesAFile(t *testing.T) {
	tab, files := realTable(t)
	all := slices.Concat(tab.Common, tab.Unowned)
	for _, s := range tab.steps {
		if s.inputs != nil {
			all = slices.Concat(all, s.inputs.named, s.inputs.listed, s.inputs.areas)
		}
	}
	slices.Sort(all)
	for _, pattern := range slices.Compact(all) {
		if !slices.ContainsFunc(files, patterns{pattern}.match) {
			t.Errorf("%s: %s matches no file", tableFile, pattern)
		}
	}
}

// isQuickTest reports whether go test ./... compiles a file as a test.
func isQuickTest(files []string, file string) bool {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if _, found := slices.BinarySearch(files, dir+"/go.mod"); found {
			return false
		}
	}
	return strings.HasSuffix(file, "_test.go") && !isTestData(file)
}

var extendedMark = regexp.MustCompile(`testenv\.(Need)?Extended\(|script\.Condition`)

func isExtended(t *testing.T, file string) bool {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return extendedMark.Match(text)
}

func TestEachTestHasAStep(t *testing.T) {
	tab, files := realTable(t)
	runs := func(s *step, file string) bool {
		return slices.ContainsFunc(namedPaths(s.command), func(pattern string) bool { return pattern != "..." && matches(pattern, file) })
	}
	for _, file := range files {
		switch {
		case !strings.HasSuffix(file, "_test.go") || isTestData(file):
		case isQuickTest(files, file):
			if isExtended(t, file) && !slices.ContainsFunc(tab.steps, func(s *step) bool { return slices.Contains(s.jobs, "extended") && runs(s, file) }) {
				t.Errorf("%s has extended tests: add its package to a step of the job extended in %s", file, tableFile)
			}
		case strings.HasPrefix(file, "examples/bugs/"): // known bugs of other software are experiments
		case !slices.ContainsFunc(tab.steps, func(s *step) bool { return s.tier != experimentTier && runs(s, file) }) && !tab.Unowned.match(file):
			t.Errorf("no step runs %s: add its package to one in %s", file, tableFile)
		}
	}
}

func TestCommands(t *testing.T) {
	tab, _ := realTable(t)
	if _, err := readExpectations(skipsFile); err != nil {
		t.Error(err)
	}
	tools, err := os.ReadFile(".ci/tools")
	if err != nil {
		t.Fatal(err)
	}
	scripts := []string{string(tools)}
	for _, s := range tab.steps {
		scripts = append(scripts, s.command)
	}
	harmless := regexp.MustCompile(`#.*|tally (-cached )?go test`)
	for _, script := range scripts {
		if strings.Contains(harmless.ReplaceAllString(script, ""), "go test") {
			t.Errorf("a skip would go unnoticed; put tally before go test in:\n%s", script)
		}
		syntax := exec.CommandContext(t.Context(), "bash", "-n", "-c", script)
		if out, err := syntax.CombinedOutput(); err != nil {
			t.Errorf("%s\n%s", out, script)
		}
	}
}

func TestJobs(t *testing.T) {
	tab, _ := realTable(t)
	for _, job := range strings.Fields("lint api test extended containers examples search browser race gates experiments") {
		if !slices.ContainsFunc(tab.steps, func(s *step) bool { return slices.Contains(s.jobs, job) }) {
			t.Errorf("the job %s has no step", job)
		}
	}
}
