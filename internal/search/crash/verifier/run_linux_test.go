package verifier

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/sys/fusermount"
)

func TestStartRoutedStopsAtFirstError(t *testing.T) {
	state := filepath.Join(t.TempDir(), "state")
	obstacle := filepath.Join(state+".aside", "other")
	for _, dir := range []string{state, obstacle} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := startRouted(Job{State: state}, fusermount.Layout{Plain: "/run/node-1"}); err == nil {
		t.Fatal("the state was moved onto a directory that is not empty")
	}
	if _, err := os.Stat(obstacle); err != nil {
		t.Errorf("the directory that was in the way has moved: %v", err)
	}
}
