package nodefiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/distkit/dist/internal/sys/fusermount"
)

// RemoveAll is like [os.RemoveAll], but also removes directories that their owner may not read or write. It follows no symbolic
// link, and first unmounts the disks that fusermount3 has mounted there. On Linux, it also frees the shared memory that killed
// PostgreSQL servers have left, if path has their data and is in the directory of their run.
func RemoveAll(path string) error {
	if err := fusermount.UnmountBelow(path); err != nil {
		return err
	}
	FreePostgresMemory(path)
	if err := os.RemoveAll(path); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	filepath.WalkDir(path, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			os.Chmod(path, 0o700) // before WalkDir reads it
		}
		return nil
	})
	return os.RemoveAll(path)
}
