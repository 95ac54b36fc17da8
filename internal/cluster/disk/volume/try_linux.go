package volume

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/passfd"
)

// A way says how a process can mount a file system on this machine.
type way struct {
	namespaces launcher.Namespaces
	fallback   error // why fusermount3 mounts instead
}

// wayHere is determined once: what a machine allows does not change. The error says why there is no way to mount.
var wayHere = infra.Once(findWay)

func findWay() (way, error) {
	var first *Unsupported
	for _, namespaces := range launcher.Candidates(unix.CLONE_NEWNS, unix.CAP_SYS_ADMIN) {
		switch err := tryMount(launch{Mount: os.TempDir()}, namespaces); {
		case err == nil:
			return way{namespaces: namespaces}, nil
		case infra.Is(err.Err):
			return way{}, undecided(err)
		case first == nil:
			first = err
		}
	}
	if os.Geteuid() == 0 { // fusermount3 would have no more privileges than root
		return way{}, first
	}
	switch second := tryMount(launch{}, launcher.Namespaces{}); {
	case second == nil:
		return way{fallback: first}, nil
	case infra.Is(second.Err):
		return way{}, undecided(second)
	default:
		return way{}, neither(first, second)
	}
}

// undecided returns the error of a try that an infrastructure error has spoiled. It is not an *Unsupported.
func undecided(u *Unsupported) error {
	return infra.Mark(fmt.Errorf("find out whether nodes can have disks of their own: %s: %w", u.Op, u.Err))
}

// neither explains why a namespace and fusermount3 have both failed. Either remedy is enough.
func neither(namespace, helper *Unsupported) *Unsupported {
	if helper.Op == "open "+device { // both ways need the device
		return helper
	}
	u := &Unsupported{Op: namespace.Op, Err: fmt.Errorf("%w; %s: %w", namespace.Err, helper.Op, helper.Err), Remedy: helper.Remedy}
	if u.Remedy != "" && namespace.Remedy != "" {
		u.Remedy += "; or "
	}
	u.Remedy += namespace.Remedy
	return u
}

// Try returns an *Unsupported if nodes cannot have their own disks. Any other error is an infrastructure error.
func Try() error {
	if serve == nil {
		return unlinked()
	}
	return TryMount()
}

// TryMount is like Try, for a binary that has no nodes.
func TryMount() error {
	_, err := wayHere()
	return err
}

func tryMount(l launch, namespaces launcher.Namespaces) *Unsupported {
	cmd := &exec.Cmd{Args: []string{os.Args[0], "(dist: try to mount)"}, Dir: "/", SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}
	s, err := prepare(cmd, l, namespaces)
	if err != nil {
		return failed("prepare a process that mounts", err)
	}
	defer s.Cancel()
	if err := forkexec.Start(cmd); err != nil {
		return failed("start a process in a mount namespace", err)
	}
	defer cmd.Wait()
	s.theirs.Close()
	var f Failed
	if _, err := passfd.Receive(s.ours, &f); err != nil {
		if errors.Is(err, io.EOF) { // the process has exited, and its status says why
			err = cmp.Or(cmd.Wait(), err)
		}
		return failed("try to mount", err)
	}
	if err := f.AsError(); err != nil {
		return failed(f.Op, err)
	}
	return nil
}

// failed wraps the error of a failed call in an *Unsupported, with its remedy.
func failed(op string, err error) *Unsupported {
	return &Unsupported{Op: op, Err: err, Remedy: remedy(op, err)}
}

// apparmor is a setting of Ubuntu 23.10 and later.
const apparmor = "kernel.apparmor_restrict_unprivileged_userns"

// inContainer ends a remedy. It lists all flags, because each flag alone only leads to the next failure.
const inContainer = "; a container needs --device " + device + " --cap-add SYS_ADMIN --security-opt apparmor=unconfined"

func remedy(op string, err error) string {
	restricted, _ := host.Read("/proc/sys/kernel/apparmor_restrict_unprivileged_userns")
	switch {
	case op == opFusermount && fusermount.Path() == "":
		return "install the package fuse3 (as root: apt-get install fuse3)"
	case op == opFusermount: // AppArmor may limit where it mounts, as on Ubuntu 25.04
		return fusermount.Path() + " must be setuid root and allowed to mount in " + os.TempDir() + " (try TMPDIR=/tmp), without no_new_privs"
	case op == "open "+device && errors.Is(err, unix.ENOENT), errors.Is(err, unix.ENODEV), errors.Is(err, unix.ENXIO):
		return "load the kernel's module as root (modprobe fuse)" + inContainer
	case op == "open "+device:
		return "let everybody open it, as most systems do (as root: chmod 0666 " + device + ")" + inContainer
	case len(restricted) > 0 && restricted[0] == '1':
		return "lift AppArmor's restriction of user namespaces as root: sysctl " + apparmor + "=0" + inContainer
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EUSERS):
		return "allow more user namespaces as root: sysctl user.max_user_namespaces=10000"
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		return "allow user namespaces as root (sysctl kernel.unprivileged_userns_clone=1, where there is such a setting)" + inContainer
	}
	return ""
}
