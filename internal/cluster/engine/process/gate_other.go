//go:build unix && !linux

package process

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/host"
)

// A program knows nothing of the lifeline, so it must not run before the reaper knows of it. Its process therefore starts as a
// gate: this binary, which waits for an order that says what to execute, and exits if the test process dies first. A shell could
// wait, too, but it would change the environment and hide why an exec failed.
const (
	envGate = "DIST_GATE" // makes the process a gate
	fdGate  = 4           // after the program's lifeline
)

// An order is what a gate is to execute. It uses byte slices, since JSON would repair invalid UTF-8.
type order struct {
	Path, Dir []byte
	Args, Env [][]byte
	User      *syscall.Credential
}

// A refusal is why a gate could not execute its order.
type refusal struct {
	Chdir bool
	Errno syscall.Errno
}

// startProgram starts n.cmd through a gate, and fails as [exec.Cmd.Start] would.
func (n *node) startProgram() error {
	self, key, err := host.Binary()
	if err != nil {
		return err
	}
	ours, theirs, err := Socketpair()
	if err != nil {
		return err
	}
	defer ours.Close()
	program := n.cmd
	n.cmd = &exec.Cmd{
		Path: self, Args: os.Args, Env: append(withoutCoverage(os.Environ()), envGate+"="+protocol+" "+key),
		Stdout: program.Stdout, Stderr: program.Stderr, ExtraFiles: append(program.ExtraFiles, theirs),
		SysProcAttr: sysProcAttr(nil),
	}
	err = forkexec.Start(n.cmd)
	theirs.Close()
	if err != nil {
		return err
	}
	n.follow()
	json.NewEncoder(ours).Encode(order{
		Path: []byte(program.Path), Dir: []byte(program.Dir), User: program.SysProcAttr.Credential,
		Args: convert[[]byte](program.Args), Env: convert[[]byte](program.Environ()),
	})
	var r refusal
	if json.NewDecoder(ours).Decode(&r) != nil {
		return nil // the exec has closed the socket, or the process has died, which wait reports
	}
	n.cmd.Wait()
	n.tree.End(groupTime)
	if r.Chdir {
		return &os.PathError{Op: "chdir", Path: program.Dir, Err: r.Errno}
	}
	return &os.PathError{Op: "fork/exec", Path: program.Path, Err: r.Errno}
}

// passGate returns only if this process is not a gate.
func passGate() {
	v, ok := os.LookupEnv(envGate)
	if !ok {
		return
	}
	os.Unsetenv(envGate)
	if !ours(v) {
		return
	}
	unix.CloseOnExec(fdGate)
	socket := os.NewFile(fdGate, "gate")
	var o order
	if isUnixSocket(fdGate) && json.NewDecoder(socket).Decode(&o) == nil {
		json.NewEncoder(socket).Encode(o.execute())
	}
	os.Exit(exitLost)
}

// execute returns only if it fails.
func (o order) execute() (r refusal) {
	var err error
	if u := o.User; u != nil {
		err = cmp.Or(syscall.Setgroups(nil), syscall.Setgid(int(u.Gid)), syscall.Setuid(int(u.Uid)))
	}
	if err == nil && len(o.Dir) > 0 {
		err = syscall.Chdir(string(o.Dir))
		r.Chdir = err != nil
	}
	if err == nil {
		err = syscall.Exec(string(o.Path), convert[string](o.Args), convert[string](o.Env))
	}
	r.Errno, _ = errors.AsType[syscall.Errno](err)
	return r
}

func convert[To, From string | []byte](from []From) []To {
	to := make([]To, len(from))
	for i, v := range from {
		to[i] = To(v)
	}
	return to
}
