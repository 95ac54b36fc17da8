//go:build linux

package fusefs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
)

func init() {
	lives["try"] = func(string) error {
		fmt.Println(volume.Try())
		return nil
	}
	// without covers /dev/fuse by a file, and tries.
	lives["without"] = func(cover string) error {
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			return err
		}
		if err := unix.Mount(cover, "/dev/fuse", "", unix.MS_BIND, ""); err != nil {
			return err
		}
		fmt.Println(volume.Try())
		return nil
	}
}

// Where there can be no disks, the error names the call and the remedy.
func TestRefused(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can take /dev/fuse away")
	}
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	for _, c := range []struct {
		mode os.FileMode
		want []string
	}{
		{os.ModeCharDevice, []string{"open /dev/fuse: ", "modprobe fuse", "--device /dev/fuse"}}, // a device without a driver
		{0, []string{"mount a file system by /dev/fuse: "}},
	} {
		cover := filepath.Join(t.TempDir(), "fuse")
		err := os.WriteFile(cover, nil, 0o600)
		if c.mode != 0 {
			os.Remove(cover)
			err = unix.Mknod(cover, unix.S_IFCHR|0o600, int(unix.Mkdev(10, 254)))
		}
		if err != nil {
			t.Skip(err)
		}
		cmd := exec.Command("/proc/self/exe")
		cmd.Env = append(os.Environ(), envLife+"=without", envLife+"_ARG="+cover, "GORACE=atexit_sleep_ms=0")
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		for _, part := range c.want {
			if !strings.Contains(string(out), part) {
				t.Errorf("%q is not in %s", part, out)
			}
		}
	}
}
