//go:build unix

package stamp

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An edit is detected even if it keeps the length and the modification time.
func TestNormalisedTimes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a")
	write := func(text string) {
		t.Helper()
		then := time.Unix(0, 0)
		if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), os.Chtimes(file, then, then)); err != nil {
			t.Fatal(err)
		}
	}
	write("one")
	s := Take([]string{file}, time.Now())
	if !s.Unchanged() {
		t.Error("changed without an edit")
	}
	for end := time.Now().Add(time.Minute); s.Unchanged(); write("two") { // the file system's clock ticks now and then
		if time.Now().After(end) {
			t.Fatal("unchanged after an edit")
		}
	}
}
