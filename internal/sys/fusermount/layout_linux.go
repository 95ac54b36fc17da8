package fusermount

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

var (
	moving    sync.RWMutex       // held for writing while a mount point moves, and for reading while it must not
	redirects = map[Layout]int{} // the number of calls of Redirect that have not ended
)

// MountPoint returns where the disk is now: at [Layout.Disk], except during a [Layout.Redirect].
func (l Layout) MountPoint() string {
	if info, err := os.Lstat(filepath.Dir(l.Disk())); err == nil && !info.IsDir() {
		return filepath.Join(l.aside(), filepath.Base(l.Plain))
	}
	return l.Disk()
}

// Mount mounts the disk and the router, and returns their descriptors of /dev/fuse. Call
// [Layout.Unmount] even if it fails.
func (l Layout) Mount() (disk, router int, err error) {
	moving.RLock()
	defer moving.RUnlock()
	if err := os.MkdirAll(l.MountPoint(), 0o700); err != nil {
		return -1, -1, err
	}
	if disk, err = Mount(l.MountPoint()); err != nil {
		return -1, -1, err
	}
	if router, err = Mount(l.Router()); err != nil {
		unix.Close(disk)
		return -1, -1, err
	}
	return disk, router, nil
}

// Unmount undoes [Layout.Mount].
func (l Layout) Unmount() error {
	moving.RLock()
	defer moving.RUnlock()
	err := errors.Join(UnmountBelow(l.MountPoint()), UnmountBelow(l.Router()))
	// This also detaches the copies in mount namespaces that were created meanwhile, which would
	// keep the connection open.
	os.Remove(l.MountPoint())
	return err
}

// Redirect makes the disk's real path depend on the caller too, because a crash state may contain what the node got from getcwd
// or realpath. Until end is called, the disk is moved aside and a link to the router replaces it. Calls may overlap.
//
// end fails unless the router was mounted all that time. Without the router, a verifier sees the plain directory instead of its
// state.
func (l Layout) Redirect() (end func() error, err error) {
	router, err := os.Open(l.Router()) // keeps a later mount from getting the same device number
	if err != nil {
		return nil, err
	}
	if err := l.countRedirect(+1); err != nil {
		router.Close()
		return nil, err
	}
	return func() error {
		defer router.Close()
		err := l.countRedirect(-1)
		before, _ := router.Stat()
		after, _ := os.Stat(l.Router())
		if len(mountsBelow(l.Router())) == 0 || !os.SameFile(before, after) {
			return fmt.Errorf("%s has exited: with disks mounted by %s, it has to run until the sweep ends", filepath.Base(l.Plain), Name)
		}
		return err
	}, nil
}

func (l Layout) countRedirect(change int) error {
	moving.Lock()
	defer moving.Unlock()
	n := redirects[l] + change
	if n == 0 || redirects[l] == 0 {
		if err := unix.Renameat2(unix.AT_FDCWD, filepath.Dir(l.Disk()), unix.AT_FDCWD, l.aside(), unix.RENAME_EXCHANGE); err != nil {
			return fmt.Errorf("exchange %s and %s: %w: set TMPDIR to a local file system", filepath.Dir(l.Disk()), l.aside(), err)
		}
	}
	if redirects[l] = n; n == 0 {
		delete(redirects, l)
	}
	return nil
}
