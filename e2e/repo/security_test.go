package repo_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestSecurityClaims: what SECURITY.md claims is shown by tests that there are.
func TestSecurityClaims(t *testing.T) {
	t.Chdir(root)
	text := readFile(t, "SECURITY.md")
	named := regexp.MustCompile(`\[((?:Test|Fuzz)\w+)\]\(([^)]+)\)`).FindAllStringSubmatch(text, -1)
	for _, m := range named {
		if source := readFile(t, filepath.FromSlash(m[2])); !strings.Contains(source, "\nfunc "+m[1]+"(") {
			t.Errorf("SECURITY.md names %s, which is not in %s", m[1], m[2])
		}
	}
	// Each claim names one.
	claims := 0
	for row := range strings.Lines(text) {
		cells := strings.Split(row, "|")
		if len(cells) != 5 || strings.HasPrefix(cells[1], "-") || strings.Contains(row, "shown by") {
			continue
		}
		claims++
		if !strings.Contains(cells[3], "[Test") && !strings.Contains(cells[3], "[Fuzz") {
			t.Errorf("no test shows that %s are protected", cells[1])
		}
	}
	if claims < 9 {
		t.Errorf("only %d claims are found", claims)
	}
}
