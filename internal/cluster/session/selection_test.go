package session

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/requirement"
)

func TestTopLevel(t *testing.T) {
	for _, test := range []struct {
		pattern string
		whole   bool
		matches string // names
		not     string
	}{
		{"", false, "", ""},
		{"Leader", false, "TestLeader", "TestOther"},
		{"^TestA$/sub", false, "TestA", "TestAB"},
		{"TestA/x|TestB/y", false, "TestA TestB", "TestC"},
		{"Test(A|B)/x", false, "TestA TestB", "TestC"},
		{"Test[A|/]x", false, "TestAx Test/x", "TestBx"},
		{"TestA B", false, "TestA_B", "TestA"},
		{"TestA", true, "TestA", "TestB"},
		{"TestA/sub", true, "", "TestA"}, // -skip of a subtest leaves the test
		{"TestA/sub|TestB", true, "TestB", "TestA"},
	} {
		re := topLevel(test.pattern, test.whole)
		for _, name := range strings.Fields(test.matches) {
			if re == nil || !re.MatchString(name) {
				t.Errorf("topLevel(%q, %v) does not match %s", test.pattern, test.whole, name)
			}
		}
		for _, name := range strings.Fields(test.not) {
			if re != nil && re.MatchString(name) {
				t.Errorf("topLevel(%q, %v) matches %s", test.pattern, test.whole, name)
			}
		}
	}
}

func TestNarrowReadsSpacesAsUnderscores(t *testing.T) {
	if got, want := Narrow("TestA B/c", "TestA_B"), "^TestA_B$/c"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNarrowNamesATestOnce(t *testing.T) {
	if got, want := Narrow("Move|Refused", "TestMoveIsRefused"), "^TestMoveIsRefused$"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSelection(t *testing.T) {
	for _, test := range []struct {
		selection
		want string
	}{
		{selection{}, "TestA TestD FuzzE"},
		{selection{skip: topLevel("TestD", true), bench: topLevel(".", false)}, "TestA BenchmarkC FuzzE"},
		{selection{fuzz: topLevel("FuzzE", false), worker: true}, "FuzzE"}, // it runs no test, though -run names all
		{selection{fuzz: topLevel("FuzzE", false), run: topLevel("^$", false)}, "FuzzE"},
		{selection{list: true}, ""},
		{selection{never: true}, ""},
	} {
		names := slices.DeleteFunc([]string{"TestA", "BenchmarkC", "TestD", "FuzzE"}, func(name string) bool {
			return !test.runs(requirement.Test{Name: name})
		})
		if got := strings.Join(names, " "); got != test.want {
			t.Errorf("%+v runs %q, want %q", test.selection, got, test.want)
		}
	}
}
