package fusefs

import (
	"fmt"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func init() { lives["setid"] = modifySetID }

// modifySetID modifies setuid files without privileges, and fails if one stays so.
func modifySetID(string) error {
	runtime.LockOSThread() // the file system uid is the thread's
	for name, modify := range map[string]func(fd int) error{
		"write":     func(fd int) error { _, err := unix.Write(fd, []byte("x")); return err },
		"truncate":  func(fd int) error { return unix.Ftruncate(fd, 1) },
		"fallocate": func(fd int) error { return unix.Fallocate(fd, 0, 0, 4096) },
	} {
		fd, err := unix.Open(name, unix.O_CREAT|unix.O_RDWR, 0o600)
		if err == nil {
			_, err = unix.Write(fd, []byte("the kernel now knows that it is not setuid"))
		}
		if err == nil {
			err = unix.Fchmod(fd, 0o6777)
		}
		if err == nil {
			unix.Setfsuid(65534) // takes CAP_FSETID from root, and does nothing to others
			err = modify(fd)
			unix.Setfsuid(os.Geteuid())
		}
		var st unix.Stat_t
		if err == nil {
			err = unix.Fstat(fd, &st)
		}
		if mode := st.Mode &^ unix.S_IFMT; err != nil || mode != 0o777 {
			return fmt.Errorf("after %s: mode %o, want 777; error: %v", name, mode, err)
		}
	}
	return nil
}

func TestModifyingDropsSetID(t *testing.T) { newBench(t).run("setid", "") }
