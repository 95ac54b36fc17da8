package testenv

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

var goCache = sync.OnceValue(func() string {
	out, _ := goOutput("", "env", "GOCACHE")
	return strings.TrimSpace(string(out))
})

// ReuseBinaries avoids linking a fixture that has not changed. The go command does not cache
// executables, but it skips the link if the file that -o names is up to date.
//
// It copies the files that were saved under key into dir. The caller then builds them as usual, which
// replaces any that are stale, and calls save. The key should name the sources and the build flags;
// a poor key or an I/O error costs only time.
func ReuseBinaries(key, dir string) (save func()) { return reuseBinaries(goCache(), key, dir) }

func reuseBinaries(cache, key, dir string) (save func()) {
	if !filepath.IsAbs(cache) {
		return func() {}
	}
	// Named like an entry of the build cache, so that the go command trims and cleans it.
	sum := sha256.Sum256([]byte("linked fixtures\x00" + key))
	entry := filepath.Join(cache, fmt.Sprintf("%x/%x-d", sum[:1], sum))
	copyBinaries(dir, entry)
	return func() { copyBinaries(entry, dir) }
}

// copyBinaries does not use hard links: the go command touches an executable that is up to date,
// and a test that is running it would take it for a new build.
func copyBinaries(to, from string) {
	files, _ := os.ReadDir(from)
	for _, f := range files {
		if f.Type().IsRegular() && !strings.HasPrefix(f.Name(), ".") {
			copyBinary(filepath.Join(to, f.Name()), filepath.Join(from, f.Name()))
		}
	}
}

// copyBinary is atomic, because the go command would trust the build ID of a truncated file.
func copyBinary(to, from string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	if err := os.MkdirAll(filepath.Dir(to), 0o777); err != nil {
		return err
	}
	tmp, err := os.CreateTemp(filepath.Dir(to), ".partial-")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	_, err = io.Copy(tmp, src)
	if err := errors.Join(err, tmp.Chmod(0o755), tmp.Close()); err != nil {
		return err
	}
	// Renaming over a file would make ext4 write the new one to disk at once.
	os.Remove(to)
	return os.Rename(tmp.Name(), to)
}
