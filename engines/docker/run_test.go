package main

import (
	"os"
	"path/filepath"
	"testing"
)

// TestIsDead distinguishes runs that have ended from runs whose directory is not visible from here.
func TestIsDead(t *testing.T) {
	tmp, other := t.TempDir(), t.TempDir()
	there := filepath.Join(tmp, "there")
	if err := os.Mkdir(there, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, dir, in string
		dead          bool
	}{
		{"killed", there, holder(there), true},
		{"killed, and its directory removed", filepath.Join(tmp, "gone"), holder(there), true},
		{"killed, and all directories removed", filepath.Join(tmp, "gone", "run"), "1", true},
		{"in a /tmp of its own", filepath.Join(tmp, "gone"), holder(filepath.Join(other, "x")), false},
	} {
		if got := isDead(test.dir, test.in); got != test.dead {
			t.Errorf("%s: dead %t, want %t", test.name, got, test.dead)
		}
	}
}
