package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestBinary checks that a copy of this binary can start itself again after removing its own file.
func TestBinary(t *testing.T) {
	path, key, err := Binary()
	if err != nil {
		t.Fatal(err)
	}
	const removes = "DIST_TEST_REMOVES_ITSELF"
	if os.Getenv(removes) == "" {
		self, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "copy")
		if err := os.WriteFile(file, self, 0o700); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(file, "-test.run=^TestBinary$")
		cmd.Env = append(os.Environ(), removes+"=yes")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	if filepath.Base(path) != "copy" {
		t.Errorf("%s is found at %s", os.Args[0], path)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	again, same, err := Binary()
	if err != nil || same != key {
		t.Errorf("removed, it is %s at %s, and was %s (%v)", same, again, key, err)
	}
	if out, err := exec.Command(again, "-test.run=^$").CombinedOutput(); err != nil {
		t.Errorf("start %s: %v\n%s", again, err, out)
	}
}
