package testenv

import (
	"os"
	"strings"
	"testing"
)

// CheckGenerated fails the test unless a page has want between the lines <!-- name --> and <!-- /name -->. With update, it
// writes want there instead.
func CheckGenerated(t *testing.T, page, name, want string, update bool) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	begin, end := "<!-- "+name+" -->\n", "<!-- /"+name+" -->"
	before, rest, _ := strings.Cut(string(text), begin)
	switch got, after, ok := strings.Cut(rest, end); {
	case !ok:
		t.Fatalf("%s has no lines %q and %q", page, begin, end)
	case update:
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o666); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s is out of date: run this test with -update", page)
	}
}
