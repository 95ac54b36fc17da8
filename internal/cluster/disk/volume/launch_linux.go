package volume

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/sys/passfd"
)

const device = "/dev/fuse"

// mounter mounts a disk and then execs another program.
var mounter = launcher.Role{Env: "DIST_DISK_LAUNCH", Purpose: "to mount a node's disk"}

// A launch says what a process has to do before it execs the program of a node.
type launch struct {
	Mount string // the mount point; "": fusermount3 mounts the disk
	Path  string // the program; "": only try whether mounting works
	Dir   string // the program's working directory; "": unchanged
	User  *syscall.Credential
}

// mounted is what a process reports with its descriptor of /dev/fuse.
type mounted struct {
	Failed
	PID    int
	Traced bool // the last descriptor is the listener for its syncs
}

// This runs before the code of any package that imports this package.
func init() {
	var l launch
	socket, ok := mounter.Assume(&l)
	if !ok {
		return
	}
	var f Failed
	f.Fail(l.run(socket))
	passfd.Send(socket, &f)
	os.Exit(launcher.ExitLost)
}

// run mounts the disk and execs the program. It returns only if a step fails, with that step and its error, or if there is no
// program to run.
func (l *launch) run(socket int) (op string, err error) {
	var fds []int
	switch {
	case l.Mount != "":
		fuse, op, err := mountPrivately(l.Mount)
		if err != nil || l.Path == "" {
			return op, err
		}
		fds = []int{fuse}
	case l.Path == "":
		return probeFusermount()
	}
	listener, traced := nettrace.TraceSyncs(l.Path)
	if traced {
		fds = append(fds, listener)
	}
	if err := passfd.Send(socket, &mounted{PID: os.Getpid(), Traced: traced}, fds...); err != nil {
		return "pass on " + device, err
	}
	passfd.CloseAll(fds)
	if _, err := passfd.Receive(socket, &struct{}{}); err != nil {
		os.Exit(launcher.ExitLost) // the disk has no server, and the parent no longer waits for a report
	}
	if err := dropRights(l.User); err != nil {
		return "become the user of the program", err
	}
	if l.Dir != "" {
		if err := os.Chdir(l.Dir); err != nil { // change again: the previous working directory is hidden below the mount
			return "chdir", err
		}
	}
	return "fork/exec " + l.Path, syscall.Exec(l.Path, os.Args, os.Environ())
}

// mountPrivately mounts in this process's namespace. It returns the descriptor of /dev/fuse, or what has failed.
func mountPrivately(dir string) (fuse int, op string, err error) {
	// Mounts in this namespace must not propagate to others.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return -1, "make the mounts of a namespace private", err
	}
	if fuse, err = unix.Open(device, unix.O_RDWR|unix.O_CLOEXEC, 0); err != nil {
		return -1, "open " + device, err
	}
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=%d,group_id=%d,default_permissions,allow_other,max_read=%d", fuse, os.Geteuid(), os.Getegid(), 1<<20)
	return fuse, "mount a file system by " + device, unix.Mount("dist", dir, "fuse", unix.MS_NOSUID|unix.MS_NODEV, options)
}

// dropRights ensures that the program has no more privileges than it would have without a disk.
func dropRights(user *syscall.Credential) error {
	if user != nil {
		return launcher.Become(user)
	}
	if os.Geteuid() == 0 {
		return nil
	}
	return launcher.WithholdCapabilities()
}

// A Started is a process that is about to exec a node's program.
type Started struct {
	v      *Volume
	ours   int // a socket
	theirs *os.File

	socket   *os.File      // to the server, for this mount; nil before the mount
	released chan struct{} // stops the tracer of its syncs; nil unless it has its own tracer
}

// Prepare changes a command so that its process has the volume as its disk. After starting the command, call Run to let the
// process exec its program. If the command could not be started, call Cancel.
func (v *Volume) Prepare(cmd *exec.Cmd) (*Started, error) {
	if v.unusable != nil {
		return nil, v.unusable
	}
	if err := v.open(); err != nil {
		return nil, err
	}
	l := launch{Path: cmd.Path, Dir: cmd.Dir}
	if Fallback() == nil {
		l.Mount = v.at
	}
	w, _ := wayHere() // Try has reported any error
	s, err := prepare(cmd, l, w.namespaces)
	if err != nil {
		return nil, err
	}
	s.v = v
	return s, nil
}

// prepare changes a command so that its process first does what l says.
func prepare(cmd *exec.Cmd, l launch, namespaces launcher.Namespaces) (*Started, error) {
	attr := syscall.SysProcAttr{}
	if cmd.SysProcAttr != nil {
		attr = *cmd.SysProcAttr
	}
	l.User, attr.Credential = attr.Credential, nil // that user may not be allowed to mount
	namespaces.Apply(&attr)
	ours, theirs, err := mounter.Prepare(cmd, l)
	if err != nil {
		return nil, err
	}
	cmd.SysProcAttr = &attr
	return &Started{ours: ours, theirs: theirs}, nil
}

// Cancel abandons a start.
func (s *Started) Cancel() {
	s.theirs.Close()
	unix.Close(s.ours)
}

// Run returns when the process has executed the node's program, or with an error that says why it has not. After an error, the
// process has to be killed unless it has exited by itself. Either way, call [Started.Release] after its exit.
func (s *Started) Run() error {
	defer unix.Close(s.ours)
	s.theirs.Close()
	var f mounted
	fds, err := passfd.Receive(s.ours, &f)
	if hasDied(err) {
		return nil
	}
	if err == nil {
		err = f.Failed.AsError()
	}
	if err != nil {
		return failed(f.Op, err)
	}
	if f.Traced {
		s.released = make(chan struct{})
		go nettrace.Tracer{Sync: s.v.Sync, Done: s.released}.Serve(fds[len(fds)-1])
		fds = fds[:len(fds)-1]
	}
	if Fallback() != nil {
		if fds, err = s.mount(); err != nil {
			return err
		}
	}
	socket, err := s.connect()
	if err == nil {
		fds = append([]int{socket}, fds...)
		_, err = s.v.ask(Request{Op: OpMount, PID: f.PID}, fds...)
	}
	passfd.CloseAll(fds) // otherwise the FUSE connection would outlast the server, and the process would wait for it
	if err != nil {
		return err
	}
	if err := passfd.Send(s.ours, &struct{}{}); err != nil && !hasDied(err) {
		return failed("start a program on a disk of its own", err)
	}
	f = mounted{}
	if _, err := passfd.Receive(s.ours, &f); err != nil {
		return nil // the exec has closed the socket; if the process was killed instead, its exit is noticed elsewhere
	}
	return &os.PathError{Op: "fork/exec", Path: strings.TrimPrefix(f.Op, "fork/exec "), Err: f.Failed.AsError()}
}

// hasDied reports whether the process has exited before its exec. That says nothing about disks: its exit status, which the
// caller gets, tells what has happened.
func hasDied(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET)
}
