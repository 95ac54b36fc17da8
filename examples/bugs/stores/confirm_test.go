package stores

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const firstKey = "97-10"

// create makes a store with firstKey, and closes it.
func create[S store](t *testing.T, dir string) {
	t.Helper()
	db, err := (*new(S)).open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Put([]byte(firstKey), valueOf(firstKey)), db.Close()); err != nil {
		t.Fatal(err)
	}
}

// confirm shows a bug without dist: it appends to a healthy file what an interrupted write would leave. S then has to fail with the
// symptom, although Control can still read the data. tail gets the size of the file.
func confirm[S, Control store](t *testing.T, file, symptom string, tail func(size int) []byte) {
	t.Helper()
	interrupted := func() (dir string) {
		dir = t.TempDir()
		create[S](t, dir)
		name := filepath.Join(dir, file)
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, append(data, tail(len(data))...), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	if _, err := (*new(S)).open(interrupted()); err == nil || !strings.Contains(err.Error(), symptom) {
		t.Errorf("open: got %v, want %q", err, symptom)
	}
	db, err := (*new(Control)).open(interrupted())
	if err != nil {
		t.Fatalf("open the control: %v", err)
	}
	defer db.Close()
	if got, err := db.Get([]byte(firstKey)); !bytes.Equal(got, valueOf(firstKey)) {
		t.Errorf("the control has %q, %v, want %q", got, err, valueOf(firstKey))
	}
}
