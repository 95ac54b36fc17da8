package distkit

import (
	"go/build"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/failure/evidence"
)

func TestSkipsThatAreGaps(t *testing.T) {
	p := &searchedPackage{searchSource: searchSource{methods: map[string]bool{"TestSearch": true, "TestOther": false}}}
	run := parseDryRun([]byte(`{"Action":"skip","Test":"TestSuite/TestSearch"}
{"Action":"skip","Test":"TestSuite/TestOther"}
{"Action":"output","Output":"dist: a search: {\"Name\":\"a store searches\",\"Test\":\"TestSpecs\"}\n"}
`))
	run.addSpecs([]byte(`[{"SpecReports":[
		{"ContainerHierarchyTexts":["a store"],"LeafNodeText":"searches","State":"skipped","LeafNodeLocation":{"FileName":"/m/a_test.go"}},
		{"ContainerHierarchyTexts":["a store"],"LeafNodeText":"passes","State":"passed","LeafNodeLocation":{"FileName":"/m/a_test.go"}},
		{"ContainerHierarchyTexts":["a store"],"LeafNodeText":"waits","State":"pending","LeafNodeLocation":{"FileName":"/m/a_test.go"}},
		{"LeafNodeText":"elsewhere","State":"pending","LeafNodeLocation":{"FileName":"/m/b_test.go"}}]}]`), []string{"a_test.go"})
	if err := p.plan(run); err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(p.roster.EvidenceItems, func(_ string, l evidence.List) bool { return len(l.Unmet()) == 0 })
	if got, want := slices.Sorted(maps.Keys(p.roster.EvidenceItems)), []string{"TestSuite/TestSearch", "a store waits"}; !slices.Equal(got, want) {
		t.Errorf("got gaps for %q, want %q", got, want)
	}
}

func TestTagsFor(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a_test.go")
	current := build.Context{GOOS: "linux", GOARCH: "amd64", BuildTags: []string{"quick"}}
	for constraint, want := range map[string][]string{
		"linux": nil, "quick": nil, "darwin": nil, "ignore": nil, "go1.99": nil, "arm64 && chaos": nil,
		"!quick": {}, "chaos || slow": {"chaos", "quick"}, "linux && e2e_linux && !quick": {"e2e_linux"},
	} {
		if err := os.WriteFile(file, []byte("// Copyright.\n\n//go:build "+constraint+"\n\npackage a\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := tagsFor(current, file); !slices.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("%s: got %#v, want %#v", constraint, got, want)
		}
	}
}

func TestNamesakeDoesNotMeetTaggedMethod(t *testing.T) {
	p := &searchedPackage{searchSource: searchSource{tests: map[string]bool{}, methods: map[string]bool{"TestStore": false}}}
	p.requireTagged(&searchSource{methods: map[string]bool{"TestStore": true}}, []string{"slow"})
	if err := p.plan(dryRun{}); err != nil {
		t.Fatal(err)
	}
	if unmet := p.roster.EvidenceItems[""].Unmet(); len(unmet) != 1 || unmet[0].Name() != "search:TestStore" {
		t.Errorf("unmet: %v", unmet)
	}
}
