// Package nodefiles reads, writes and copies the files of a node on the machine where that node
// runs: in the test process, in the owner of a cluster, or in the agent of a pod.
package nodefiles

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// MaxSize limits, in bytes, the data that is held in memory and sent as one message: a file that a test reads or writes, and the
// output of a command. Copies have no limit.
const MaxSize = 256 << 20

// ErrTooLarge is the error for more than MaxSize bytes.
var ErrTooLarge = fmt.Errorf("larger than the limit of %d MiB", MaxSize>>20)

// Read returns the contents of a regular file of at most MaxSize bytes.
func Read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular(): // opening a named pipe would block
		return nil, errors.New("not a regular file")
	case info.Size() > MaxSize:
		return nil, ErrTooLarge
	}
	return os.ReadFile(path)
}

// Write creates or replaces a file, with exactly the permissions perm. A running node sees
// either the old contents or the new. The file, and the parent directories that Write has to
// create, belong to uid and gid; -1 leaves them to this process.
func Write(path string, data []byte, perm fs.FileMode, uid, gid int) error {
	if info, err := os.Lstat(path); err == nil && info.IsDir() {
		return errors.New("is a directory")
	}
	if err := makeDirs(filepath.Dir(path), uid, gid); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".dist-*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil && uid >= 0 {
		err = f.Chown(uid, gid)
	}
	if err = finish(f, perm, err); err != nil {
		return err
	}
	if err = os.Rename(f.Name(), path); err != nil {
		os.Remove(f.Name())
	}
	return err
}

// makeDirs is like os.MkdirAll, with an owner for the directories that it creates.
func makeDirs(dir string, uid, gid int) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		if err = makeDirs(filepath.Dir(dir), uid, gid); err == nil {
			err = os.Mkdir(dir, 0o700)
		}
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil
	case err == nil && uid >= 0:
		return os.Lchown(dir, uid, gid)
	}
	return err
}

// finish sets the permissions of a new file, regardless of the umask, and closes it. It removes
// the file if that fails, or if writing it has failed with err.
func finish(f *os.File, perm fs.FileMode, err error) error {
	if err == nil {
		err = f.Chmod(perm)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		os.Remove(f.Name())
	}
	return err
}
