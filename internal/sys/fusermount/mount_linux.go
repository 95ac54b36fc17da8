package fusermount

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/host"
)

// subtype distinguishes dist's mounts from all others.
const subtype = "dist"

// Path returns the helper's path, or "" if it is not installed. It prefers a setuid copy: conda and Nix put a copy on the PATH
// that cannot mount.
var Path = sync.OnceValue(func() (found string) {
	for _, dir := range append(filepath.SplitList(os.Getenv("PATH")), "/usr/bin", "/bin") {
		path := filepath.Join(dir, Name)
		info, err := os.Stat(path)
		if err != nil || info.Mode()&0o111 == 0 || !filepath.IsAbs(path) {
			continue
		}
		if info.Mode()&os.ModeSetuid != 0 {
			return path
		}
		found = cmp.Or(found, path)
	}
	return found
})

// Mount mounts a FUSE file system on a directory, and returns its descriptor of /dev/fuse. Only
// this user can enter the mount. The error has what the helper printed.
func Mount(dir string) (fd int, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, os.NewSyscallError("socketpair", err)
	}
	defer unix.Close(pair[0])
	theirs := os.NewFile(uintptr(pair[1]), Name)
	defer theirs.Close()
	if err := run(theirs, "-o", "default_permissions,fsname=dist,subtype="+subtype, "--", dir); err != nil {
		return -1, err
	}
	if fd, err = receive(pair[0]); err != nil {
		return -1, errors.Join(fmt.Errorf("receive /dev/fuse from %s: %w", Name, err), UnmountBelow(dir))
	}
	return fd, nil
}

// receive takes the descriptor that the helper has sent before it exited.
func receive(socket int) (int, error) {
	oob := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(socket, make([]byte, 1), oob, unix.MSG_CMSG_CLOEXEC|unix.MSG_DONTWAIT)
	if err != nil {
		return -1, err
	}
	if messages, _ := unix.ParseSocketControlMessage(oob[:n]); len(messages) == 1 {
		if fds, _ := unix.ParseUnixRights(&messages[0]); len(fds) == 1 {
			return fds[0], nil
		}
	}
	return -1, unix.EMFILE // the kernel drops a descriptor that exceeds the limit
}

// UnmountBelow detaches every mount made by [Mount] at or below a path. It waits neither for their
// servers nor for the processes that use them.
func UnmountBelow(path string) (err error) {
	if os.Geteuid() == 0 || Path() == "" { // root mounts in a namespace, or not at all
		return nil
	}
	// The helper also fails if another process has just unmounted, so the mount table decides.
	for range 3 {
		points := mountsBelow(path)
		if len(points) == 0 {
			return nil
		}
		err = nil
		for _, point := range points {
			if e := run(nil, "-u", "-z", "--", point); e != nil {
				err = fmt.Errorf("unmount %s: %w", point, e)
			}
		}
		if err == nil {
			break
		}
	}
	return err
}

func mountsBelow(path string) (points []string) {
	mounts, _ := host.Mounts() // without /proc, nothing was mounted
	resolved := sync.OnceValue(func() string {
		abs, _ := filepath.Abs(path)
		return resolveParent(abs)
	})
	for _, m := range mounts {
		if m.FS == "fuse."+subtype && path != "" && strings.HasPrefix(m.Point+"/", resolved()+"/") {
			points = append(points, m.Point)
		}
	}
	return points
}

// run runs the helper. socket is where it sends the descriptor of a new mount; it may be nil.
func run(socket *os.File, args ...string) error {
	var stderr strings.Builder
	cmd := &exec.Cmd{
		Path: Path(), Args: append([]string{Name}, args...), Dir: "/", Stderr: &stderr,
		Env: []string{"_FUSE_COMMFD=3"}, ExtraFiles: []*os.File{socket},
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true}, // a ^C must not interrupt an unmount
	}
	// Nodes are started from a locked thread with no_new_privs, where setuid has no effect. Another
	// goroutine never runs on that thread.
	started := make(chan error)
	go func() { started <- forkexec.Start(cmd) }()
	if err := <-started; err != nil {
		return err
	}
	if err := cmd.Wait(); err != nil {
		return errors.New(cmp.Or(strings.TrimSpace(stderr.String()), Name+": "+err.Error()))
	}
	return nil
}
