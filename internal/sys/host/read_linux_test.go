package host

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// elsewhere redirects reads of the kernel's files to a temporary directory, and returns the directory.
func elsewhere(t testing.TB, files map[string]string) string {
	look := func(dir string) { root, mounted = dir, sync.OnceValues(Mounts) }
	look(t.TempDir())
	t.Cleanup(func() { look("") })
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestRead(t *testing.T) {
	if text, err := Read("/proc/self/comm"); err != nil || text == "" || !strings.HasPrefix(filepath.Base(os.Args[0]), strings.TrimSpace(text)) {
		t.Errorf("the name of this process is %q (%v)", text, err)
	}
	if text, err := Read("/proc/none"); text != "" || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file that is not there reads %q (%v)", text, err)
	}
	long := strings.Repeat("0123456789", 10000)
	elsewhere(t, map[string]string{
		"long": long, "number": "12\n", "none": "max\n",
		"fields": "oom 2\noom_kill 3\nMemTotal:   12 kB\nSize: large\nEmpty:\n",
	})
	if text, err := Read("/long"); err != nil || text != long {
		t.Errorf("%d of %d bytes are read (%v)", len(text), len(long), err)
	}
	if n, ok := Number("/number"); !ok || n != 12 {
		t.Errorf("12 reads %d, %v", n, ok)
	}
	for _, name := range []string{"/none", "/missing"} {
		if n, ok := Number(name); ok {
			t.Errorf("%s has the number %d", name, n)
		}
	}
	for key, want := range map[string]uint64{"oom": 2, "oom_kill": 3, "MemTotal:": 12} {
		if n, ok := Field("/fields", key); !ok || n != want {
			t.Errorf("%s %d, %v", key, n, ok)
		}
	}
	for _, key := range []string{"oom_", "Size:", "Empty:"} {
		if n, ok := Field("/fields", key); ok {
			t.Errorf("%s has the number %d", key, n)
		}
	}
	if word := Value("State:\tt (tracing stop)\n", "State:"); word != "t" {
		t.Errorf("the state is %q", word)
	}
}
