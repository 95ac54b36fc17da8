package generator

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestImplies(t *testing.T) {
	for _, test := range []struct {
		a, b string
		want bool
	}{
		{"", "", true},
		{"linux", "", true},
		{"", "linux", false},
		{"linux", "linux", true},
		{"a && b", "b", true},
		{"a && b", "b && a", true},
		{"a", "a || b", true},
		{"a || b", "a", false},
		{"!a", "a", false},
		{"a && b && c && d && e && f && g && h && i && j && k", "a", false}, // too many to be sure
	} {
		a, err := parseGuard(test.a)
		if err != nil {
			t.Fatal(err)
		}
		b, err := parseGuard(test.b)
		if err != nil {
			t.Fatal(err)
		}
		if got := a.implies(b); got != test.want {
			t.Errorf("%q implies %q: %v", test.a, test.b, got)
		}
	}
}

// TestMissingTags checks the case in which go generate -tags=… runs distgen for a file.
func TestMissingTags(t *testing.T) {
	dir := t.TempDir()
	for _, test := range []struct {
		name, line string
		want       []string
	}{
		{"a_test.go", "", nil},
		{"a_test.go", "//go:build integration", []string{"integration"}},
		{"a_test.go", "//go:build !integration", nil},
		{"a_test.go", "//go:build e2e && !race && linux", []string{"e2e"}},
		{"a_test.go", "//go:build a && (b || c) && !d", []string{"a", "b"}},
		{"a_test.go", "//go:build have", nil},
		{"a_test.go", "//go:build windows", nil},
		{"a_test.go", "//go:build generate", nil},
		{"a_windows_test.go", "//go:build integration", nil},
	} {
		path := filepath.Join(dir, test.name)
		write(t, path, []byte(test.line+"\n\npackage a\n"))
		ctxt := (&goEnv{GOOS: "linux", GOARCH: "amd64"}).context("have")
		if got := missingTags(ctxt, path); !slices.Equal(got, test.want) {
			t.Errorf("%s with %q lacks %q, want %q", test.name, test.line, got, test.want)
		}
	}
	if got := missingTags((&goEnv{}).context(""), filepath.Join(dir, "nothing.go")); got != nil {
		t.Errorf("a file that is not there lacks %q", got)
	}
}
