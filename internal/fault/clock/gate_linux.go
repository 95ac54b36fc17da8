package clock

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock/vdso"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/passfd"
)

// gatekeeper waits until it is traced, and then execs another program.
var gatekeeper = launcher.Role{Env: "DIST_CLOCK_LAUNCH", Purpose: "to wait for a node's clock"}

type launch struct {
	Path string
	Dir  string
	User *syscall.Credential
}

// This runs before the code of any package that imports this package.
func init() {
	var l launch
	socket, ok := gatekeeper.Assume(&l)
	if !ok {
		return
	}
	if _, err := passfd.Receive(socket, &struct{}{}); err == nil {
		if l.User != nil {
			err = launcher.Become(l.User)
		}
		if err == nil && l.Dir != "" {
			err = syscall.Chdir(l.Dir)
		}
		if err == nil {
			err = syscall.Exec(l.Path, os.Args, os.Environ())
		}
		errno, _ := errors.AsType[syscall.Errno](err)
		passfd.Send(socket, errno)
	}
	os.Exit(launcher.ExitLost)
}

// A Gate holds a new process before it execs its program, so that [Clock.Follow] takes effect before the program's first
// instruction, no matter which code has forked the process.
type Gate struct {
	path   string
	ours   int // a socket
	theirs *os.File
}

// NewGate changes a command so that its process waits. Call either Run or Cancel afterwards.
func NewGate(cmd *exec.Cmd) (g *Gate, err error) {
	l := launch{Path: cmd.Path}
	if attr := cmd.SysProcAttr; attr != nil { // that user may not be allowed to run this binary
		l.User, attr.Credential = attr.Credential, nil
	}
	// Some of this binary's init functions run before the gate, and may read files of their package.
	// A directory that does not exist is left for Start to report.
	if info, err := os.Stat(cmd.Dir); err == nil && info.IsDir() && filepath.IsAbs(cmd.Dir) {
		l.Dir = cmd.Dir
		cmd.Dir, _ = os.Getwd()
	}
	g = &Gate{path: cmd.Path}
	g.ours, g.theirs, err = gatekeeper.Prepare(cmd, l)
	return g, err
}

// Cancel abandons the start.
func (g *Gate) Cancel() {
	g.theirs.Close()
	unix.Close(g.ours)
}

// Run returns when the process runs its program or has been killed, or with the error of the exec.
func (g *Gate) Run() error {
	defer unix.Close(g.ours)
	g.theirs.Close()
	passfd.Send(g.ours, &struct{}{})
	var errno syscall.Errno
	if _, err := passfd.Receive(g.ours, &errno); err != nil {
		return nil // the exec has closed the socket
	}
	return &os.PathError{Op: "fork/exec", Path: g.path, Err: errno}
}

// works is set once Try has succeeded. A failure is not cached, since it may be temporary, like a shortage of descriptors.
var works atomic.Bool

// Try returns an error if nodes cannot have their own clocks on this machine. It finds out by starting a child and patching it.
func Try() error {
	if err := vdso.Supported(); err != nil || works.Load() {
		return err
	}
	cmd := &exec.Cmd{Args: os.Args[:1], SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}
	g, err := NewGate(cmd)
	if err != nil {
		return err
	}
	defer g.Cancel()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start a process to probe for clock fault support: %w", err)
	}
	c := New()
	err = c.Follow(cmd.Process.Pid, false)
	cmd.Process.Kill()
	if err == nil {
		<-c.current().done // otherwise Wait might mistake a ptrace stop for the exit
	}
	cmd.Wait()
	if err != nil {
		return fmt.Errorf("probe for clock fault support on a child process: %w", err)
	}
	works.Store(true)
	return nil
}
