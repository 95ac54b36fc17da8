package volume

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/internal/sys/lockfile"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

const opFusermount = "mount with " + fusermount.Name

// Fallback returns why disks are mounted with fusermount3 and not in a mount namespace, as an
// *Unsupported. It returns nil if they are not.
func Fallback() error {
	w, _ := wayHere()
	return w.fallback
}

// Dir returns the path by which the node's processes reach the disk, and all other processes reach the plain directory. It is the
// argument of [New], unless there is a [Fallback].
func (v *Volume) Dir() string {
	if v.viaHelper {
		return v.layout().Dir()
	}
	return v.dir
}

func (v *Volume) layout() fusermount.Layout { return fusermount.Layout{Plain: v.dir} }

// mount mounts the disk and its router, and returns their descriptors of /dev/fuse.
func (s *Started) mount() (fds []int, err error) {
	v := s.v
	v.mounting.Lock()
	defer v.mounting.Unlock()
	if err := v.unmount(); err != nil {
		return nil, err
	}
	v.mountedFor = s
	disk, router, err := v.layout().Mount()
	if err != nil {
		return nil, failed(opFusermount, err)
	}
	return []int{disk, router}, nil
}

// Release releases the file locks of the process, and removes what fusermount3 has mounted for it. Call it after Run, once the
// process and its descendants have exited: they would reach the plain directory. If unmounting fails, the next Run or
// [Volume.Close] reports it.
func (s *Started) Release() {
	s.disconnect()
	s.v.mounting.Lock()
	defer s.v.mounting.Unlock()
	if s.v.mountedFor == s {
		s.v.unmount()
	}
}

// unmount removes both mounts. v.mounting is held.
func (v *Volume) unmount() error {
	if v.mountedFor == nil {
		return nil
	}
	err := v.layout().Unmount()
	if err == nil {
		v.mountedFor = nil
	}
	return err
}

// probeFusermount mounts and unmounts an empty directory. It runs in its own process, which finishes the job if the test is
// killed. In case both are killed, the directory is named and locked like a run's directory, so that the next run removes it.
func probeFusermount() (op string, err error) {
	fd, err := unix.Open(device, unix.O_RDWR|unix.O_CLOEXEC, 0) // fusermount3 opens it as the user, too
	if err != nil {
		return "open " + device, err
	}
	unix.Close(fd)
	if fusermount.Path() == "" {
		return opFusermount, errNotInstalled
	}
	dir := filepath.Join(os.TempDir(), nodefiles.RunPrefix+nodefiles.NewRunID())
	lock, err := lockfile.MakeDir(dir)
	if err != nil {
		return opFusermount, err
	}
	defer lock.Remove()
	point := filepath.Join(dir, "probe")
	if err = os.Mkdir(point, 0o700); err == nil {
		if fd, err = fusermount.Mount(point); err == nil {
			unix.Close(fd)
		}
	}
	return opFusermount, errors.Join(err, nodefiles.RemoveAll(point))
}

var errNotInstalled = errors.New("it is not installed")
