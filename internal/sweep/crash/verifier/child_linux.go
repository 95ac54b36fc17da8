package verifier

import (
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/launcher"
)

var role = launcher.Role{Env: "DIST_VERIFIER", Purpose: "to verify a crash state"}

// lifelineFD is the read end of a pipe that closes when the test process exits.
const lifelineFD = 3

// A bind is the mount that a new process makes; none if From is empty.
type bind struct{ From, To, WorkDir string }

func init() {
	var b bind
	socket, ok := role.Assume(&b)
	if !ok {
		return
	}
	if err := b.enter(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(launcher.ExitLost)
	}
	node.Adopted = parent{os.NewFile(uintptr(socket), "control"), b.WorkDir}
}

func (b *bind) enter() error {
	unix.CloseOnExec(lifelineFD)
	launcher.KillOnClose(lifelineFD, -os.Getpid()) // if the lifeline is already closed, so is the socket
	if b.From == "" {
		return nil
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("make the mounts of a namespace private: %w", err)
	}
	if err := unix.Mount(b.From, b.To, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount %s over %s: %w", b.From, b.To, err)
	}
	return nil
}

type parent struct {
	control *os.File
	workDir string // of the node
}

func (p parent) Serve(h wire.Handler, ready func(*wire.Conn)) error {
	// After the mount, since the directory may be below it, and after init functions, which may change it.
	if err := unix.Chdir(p.workDir); err != nil {
		return &os.PathError{Op: "chdir", Path: p.workDir, Err: err}
	}
	stream, err := net.FileConn(p.control)
	if err != nil {
		return err
	}
	p.control.Close()
	conn := wire.New(stream, h)
	ready(conn)
	return conn.Serve()
}

func (parent) Abandoned() { unix.Kill(0, unix.SIGKILL) }
