// Nouserns runs a command as an ordinary user who cannot mount in a user namespace, but can open
// /dev/fuse and run setuid programs: the situation on Ubuntu 24.04. It needs root, and changes nothing
// outside its own mount namespace.
//
//	nouserns [-deny=create|mount|nothing] [-hide=FILE] [-ptrace=false] command [argument ...]
//
// With -deny=create -hide=/dev/fuse -ptrace=false, it is the situation in a locked-down container.
//
// It fits the go command's -exec flag. The user gets a new home and temporary directory, and the
// working directory must be readable by everyone. Nouserns exits with the command's status, with 1
// if a disk stays mounted, and with 77 if this machine does not allow the setup.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

var (
	deny   = flag.String("deny", "mount", "what fails: to `create` a user namespace, to mount in it, as under AppArmor, or nothing")
	hide   = flag.String("hide", "", "a `file` to cover with an empty one that only root can open")
	ptrace = flag.Bool("ptrace", true, "let processes trace each other")
)

const (
	nobody   = 65534
	exitSkip = 77
)

func main() {
	flag.Parse()
	if flag.NArg() == 0 || *deny != "create" && *deny != "mount" && *deny != "nothing" {
		flag.Usage()
		os.Exit(2)
	}
	runtime.LockOSThread() // the namespace and the filter belong to this thread and its children
	dir, err := os.MkdirTemp("", "no userns ")
	if err == nil {
		err = setUp(dir)
	}
	status := exitSkip
	if err == nil {
		status, err = run(dir, flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "nouserns:", err)
	}
	unix.Unmount(dir, unix.MNT_DETACH)
	os.Remove(dir)
	os.Exit(status)
}

// setUp enters the namespace, and gives the user a file system at dir.
func setUp(dir string) error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("create a mount namespace: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("mode=755,uid=%d,gid=%[1]d", nobody)); err != nil {
		return fmt.Errorf("mount a tmpfs: %w", err)
	}
	device, empty := filepath.Join(dir, "fuse"), filepath.Join(dir, "empty")
	err := errors.Join(unix.Mknod(device, unix.S_IFCHR, int(unix.Mkdev(10, 229))), os.Chmod(device, 0o666), unix.Mount(device, "/dev/fuse", "", unix.MS_BIND, ""))
	if err == nil {
		err = unix.Access("/dev/fuse", unix.R_OK)
	}
	if err != nil {
		return fmt.Errorf("provide /dev/fuse: %w", err)
	}
	if *hide != "" {
		if err := errors.Join(os.WriteFile(empty, nil, 0o600), unix.Mount(empty, *hide, "", unix.MS_BIND, "")); err != nil {
			return fmt.Errorf("hide %s: %w", *hide, err)
		}
	}
	if !*ptrace {
		if err := errors.Join(refuse(unix.SYS_PTRACE, 0, 0, unix.EPERM), refuse(unix.SYS_PIDFD_GETFD, 0, 0, unix.EPERM)); err != nil {
			return err
		}
	}
	switch *deny {
	case "create":
		return errors.Join(refuse(unix.SYS_CLONE, 0, unix.CLONE_NEWUSER, unix.EPERM), refuse(unix.SYS_UNSHARE, 0, unix.CLONE_NEWUSER, unix.EPERM))
	case "mount":
		return refuse(unix.SYS_MOUNT, 3, unix.MS_SLAVE, unix.EACCES) // the first mount in a namespace
	}
	return nil
}

// refuse makes a system call fail if an argument has a flag, or always if the flag is 0. Root can install the filter without
// no_new_privs, so setuid programs keep working.
func refuse(call, argument, flag uint32, errno unix.Errno) error {
	const load, jump, ret = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	var matches uint16 = unix.BPF_JSET
	if flag == 0 {
		matches = unix.BPF_JGE
	}
	filter := []unix.SockFilter{
		{Code: load, K: 0},
		{Code: jump | unix.BPF_JEQ, K: call, Jf: 3},
		{Code: load, K: 16 + 8*argument}, // its low half, on a little-endian machine
		{Code: jump | matches, K: flag, Jf: 1},
		{Code: ret, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: ret, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return fmt.Errorf("install a seccomp filter: %w", errno)
	}
	return nil
}

// run runs a copy of the program, since the go command builds in a directory that only root can enter.
func run(dir string, args []string) (status int, err error) {
	program, err := os.ReadFile(args[0])
	if err != nil {
		return 1, err
	}
	path := filepath.Join(dir, filepath.Base(args[0]))
	if err := errors.Join(os.WriteFile(path, program, 0o755), os.Chmod(path, 0o755)); err != nil {
		return 1, err
	}
	cmd := exec.Command(path, args[1:]...)
	cmd.Env = append(os.Environ(), "HOME="+dir, "TMPDIR="+dir, "XDG_CACHE_HOME=", "XDG_RUNTIME_DIR=", "GOCACHE=", "DIST_ARTIFACTS_DIR=")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}, Pdeathsig: unix.SIGKILL}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 1, err
	}
	disk := regexp.MustCompile(regexp.QuoteMeta(strings.ReplaceAll(filepath.Base(dir), " ", `\040`)) + `/.* - fuse\.dist `)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) { // a reaper may still be unmounting
		mounts, err := os.ReadFile("/proc/thread-self/mountinfo")
		if !disk.Match(mounts) {
			return cmd.ProcessState.ExitCode(), err
		}
		if time.Now().After(deadline) {
			return 1, fmt.Errorf("a disk is still mounted:\n%s", mounts)
		}
	}
}
