package volume

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// needNamespaces skips a test unless disks are mounted in mount namespaces. The scripted server cannot
// serve the router that a mount by fusermount3 needs.
func needNamespaces(t *testing.T) {
	t.Helper()
	if err := errors.Join(Try(), Fallback()); err != nil {
		t.Skip(err)
	}
}

// launch starts a command on the disk, up to the point where it waits for Run.
func (f fixture) launch(cmd *exec.Cmd) *Started {
	f.t.Helper()
	s, err := f.Prepare(cmd)
	check(f.t, err)
	if err := cmd.Start(); err != nil {
		s.Cancel()
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		s.Release()
	})
	return s
}

func TestOnlyTheProcessSeesTheMount(t *testing.T) {
	needNamespaces(t)
	f := started(t)
	var out strings.Builder
	cmd := exec.Command("cat", "mounts")
	cmd.Dir, cmd.Stdout = "/proc/self", &out
	check(t, f.launch(cmd).Run())
	check(t, cmd.Wait())
	wantEqual(t, f.requests(), []received{{Request{Op: OpMount, PID: cmd.Process.Pid}, 2}})

	mount := filepath.Base(filepath.Dir(filepath.Dir(f.dir))) + `/001/node\0401 fuse `
	ours, err := os.ReadFile("/proc/self/mounts")
	check(t, err)
	if !strings.Contains(out.String(), mount) || strings.Contains(string(ours), mount) {
		t.Errorf("want %q only among the mounts of the process:\n%s\nThose of the test:\n%s", mount, &out, ours)
	}
}

func TestProcessKeepsItsUser(t *testing.T) {
	needNamespaces(t)
	if os.Geteuid() != 0 {
		t.Skip("only root can run a process as another user")
	}
	var out strings.Builder
	cmd := exec.Command("id", "-u")
	cmd.Dir, cmd.Stdout = "/", &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	check(t, started(t).launch(cmd).Run())
	check(t, cmd.Wait())
	wantEqual(t, out.String(), "65534\n")
}

func TestMissingProgram(t *testing.T) {
	needNamespaces(t)
	path := filepath.Join(t.TempDir(), "missing")
	err := started(t).launch(exec.Command(path)).Run()
	wantEqual[error](t, err, &fs.PathError{Op: "fork/exec", Path: path, Err: unix.ENOENT}) // as without a disk
}

// The program would run on the plain directory, where no fault can reach it.
func TestProgramDoesNotRunWithoutItsDisk(t *testing.T) {
	needNamespaces(t)
	for name, test := range map[string]struct {
		before func(fixture)
		want   error
	}{
		"the mount fails":    {func(f fixture) { check(f.t, os.Remove(f.dir)) }, unix.ENOENT},
		"the server refuses": {func(f fixture) { f.refuse(OpMount, unix.EMFILE) }, unix.EMFILE},
	} {
		t.Run(name, func(t *testing.T) {
			f := started(t)
			test.before(f)
			cmd := exec.Command("true")
			if err := f.launch(cmd).Run(); !errors.Is(err, test.want) {
				t.Errorf("got error %v, want %v", err, test.want)
			}
			if cmd.Wait() == nil {
				t.Error("the program has run")
			}
		})
	}
}

// The exit status explains such a start, and the machine must not be blamed for lacking disks.
func TestProcessIsKilledBeforeItsExec(t *testing.T) {
	needNamespaces(t)
	cmd := exec.Command("true")
	s := started(t).launch(cmd)
	check(t, cmd.Process.Kill())
	wantText(t, cmd.Wait(), "killed")
	check(t, s.Run())
}

func TestSync(t *testing.T) {
	if err := Fallback(); err != nil {
		t.Skip("a mount by fusermount3 has other paths: ", err)
	}
	f := started(t)
	open := func(name string) int {
		file, err := os.Create(name)
		check(t, err)
		t.Cleanup(func() { file.Close() })
		return int(file.Fd())
	}
	onDisk, beside := open(filepath.Join(f.dir, "wal")), open(f.dir+"0")
	s := &Started{v: f.Volume}
	socket, err := s.connect()
	check(t, err)
	_, err = f.ask(Request{Op: OpMount}, socket)
	unix.Close(socket)
	check(t, err)

	thread := os.Getpid()
	wantEqual(t, f.Sync(thread, -1), syncError)
	wantEqual(t, f.Sync(thread, onDisk), syncError)
	wantEqual(t, f.Sync(thread, beside), 0)
	s.Release()
	wantEqual(t, f.Sync(thread, -1), unix.EIO) // nothing was synced
}

func TestRemedies(t *testing.T) {
	missing, closed := failed("open "+device, unix.ENOENT), failed("open "+device, unix.EACCES)
	wantText(t, missing, "modprobe fuse")
	wantText(t, closed, "chmod 0666 /dev/fuse")

	namespace := &Unsupported{Op: "unshare", Err: unix.EPERM, Remedy: "allow namespaces"}
	wantEqual(t, neither(namespace, closed), closed) // no other remedy would help
	both := neither(namespace, &Unsupported{Op: opFusermount, Err: errNotInstalled, Remedy: "install it"})
	wantEqual(t, both.Remedy, "install it; or allow namespaces")
	if !errors.Is(both, unix.EPERM) || !errors.Is(both, errNotInstalled) {
		t.Errorf("%v does not wrap both causes", both)
	}
}
