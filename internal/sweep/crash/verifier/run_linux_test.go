package verifier

import (
	"os"
	"path/filepath"
	"testing"
)

func TestNestStopsAtFirstError(t *testing.T) {
	state := filepath.Join(t.TempDir(), "state")
	blocker := filepath.Join(state+".aside", "other")
	for _, dir := range []string{state, blocker} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := nest(state, "node-1"); err == nil {
		t.Fatal("the state was moved onto a directory that is not empty")
	}
	if _, err := os.Stat(blocker); err != nil {
		t.Errorf("the directory that was in the way has moved: %v", err)
	}
}
