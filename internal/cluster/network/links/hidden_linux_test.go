package links

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func init() {
	if os.Getenv("LINKS_HIDE") != "" {
		unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
	}
}

// withoutPtrace takes CAP_SYS_PTRACE from the test's thread, which ends with the test.
func withoutPtrace(t *testing.T) {
	runtime.LockOSThread()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	err := unix.Capget(&header, &data[0])
	data[0].Effective &^= 1 << unix.CAP_SYS_PTRACE
	if err = errors.Join(err, unix.Capset(&header, &data[0])); err != nil {
		t.Fatal(err)
	}
}

func TestHiddenNode(t *testing.T) {
	w := newWorld(t, 2)
	r := start(t, w.addrs[1], "LINKS_HIDE=1")
	w.accept(1)
	w.pids[0] = r.cmd.Process.Pid
	withoutPtrace(t)
	if err := w.Set(both); !errors.Is(err, errHidden) {
		t.Errorf("a cut that cannot apply: %v", err)
	}
}

func TestNodeOfAnotherUser(t *testing.T) {
	w := newWorld(t, 2)
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = []string{"LINKS_DIAL=" + w.addrs[1]}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	in, _ := cmd.StdinPipe()
	if err := cmd.Start(); err != nil {
		t.Skip("only root can choose a user: ", err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	server := w.accept(1)
	w.pids[0] = cmd.Process.Pid
	withoutPtrace(t)
	w.set(both)
	io.WriteString(in, "x")
	silent(t, server)
	w.set(nil)
	hear(t, server, "x")
}
