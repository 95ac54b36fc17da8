package lockfile

import (
	"os"
	"strconv"

	"github.com/gofrs/flock"
	"golang.org/x/sys/unix"
)

// createUnnamed makes a file that has no name before it is whole and locked: of a
// process that is killed meanwhile nothing is left. It returns nil where that cannot
// be had: not every file system has such files, nor every container /proc, and the
// name may be taken.
func createUnnamed(dir, file string, data []byte) *flock.Flock {
	f, err := os.OpenFile(dir, unix.O_TMPFILE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil
	}
	defer f.Close()
	if _, err := f.Write(data); err != nil {
		return nil
	}
	self := "/proc/self/fd/" + strconv.Itoa(int(f.Fd()))
	lock := flock.New(self, flock.SetFlag(os.O_RDWR))
	if ok, err := lock.TryLock(); err != nil || !ok {
		return nil
	}
	made()
	if err := unix.Linkat(unix.AT_FDCWD, self, unix.AT_FDCWD, file, unix.AT_SYMLINK_FOLLOW); err != nil {
		lock.Unlock()
		return nil
	}
	return lock
}
