package external

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/runtime/diagnostics"
)

// connect starts the engine's program.
func (e *Engine) connect(ctx context.Context, s Source) (*connection, error) {
	op := "start the engine " + e.name
	ctx, cancel := context.WithTimeout(ctx, buildTime)
	defer cancel()
	path, err := s.find(ctx, e.name, e.root)
	if err != nil {
		return nil, err
	}
	run, err := e.root()
	if err != nil {
		return nil, err
	}
	fail := func(code diagnostics.Code, err error, details ...string) (*connection, error) {
		return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Code: code, Op: op, Path: path, Err: err, Details: details}}
	}
	log, err := os.CreateTemp(run, "engine-*.log")
	if err != nil {
		return fail("", err)
	}
	defer log.Close()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fail("", os.NewSyscallError("socketpair", err))
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "engine"), os.NewFile(uintptr(fds[1]), "engine")
	defer ours.Close() // FileConn duplicates the descriptor
	passing, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		theirs.Close()
		return fail("", os.NewSyscallError("socketpair", err))
	}
	takes, passes := os.NewFile(uintptr(passing[0]), "passed"), os.NewFile(uintptr(passing[1]), "passed")
	cmd := &exec.Cmd{
		Path: path, Args: []string{path}, Dir: "/", Stdin: theirs, Stdout: log, Stderr: log, ExtraFiles: []*os.File{passes},
		// A process that is marked as a node's is killed when the run ends, which would be before the program has removed
		// anything.
		Env: slices.DeleteFunc(os.Environ(), func(v string) bool {
			return strings.HasPrefix(v, diagnostics.EnvRun+"=") || strings.HasPrefix(v, "GOCOVERDIR=")
		}),
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	err = forkexec.Start(cmd)
	theirs.Close()
	passes.Close()
	if err != nil {
		takes.Close()
		return fail("", err)
	}
	c := &connection{exited: make(chan struct{}), say: e.say, processes: make(map[uint64]*node), streams: make(map[uint64]chan net.Conn)}
	go c.takePassed(takes)
	go func() {
		cmd.Wait()
		close(c.exited)
	}()
	stream, err := net.FileConn(ours)
	if err != nil {
		return fail("", err)
	}
	stream.SetDeadline(time.Now().Add(e.answer))
	stop := context.AfterFunc(ctx, func() { stream.SetDeadline(time.Unix(1, 0)) })
	var w welcome
	err = wire.Greet(stream, greeting{Protocol: Protocol, Module: wire.ModuleVersion(), Run: run})
	if err == nil {
		err = wire.Greeted(stream, &w)
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	switch {
	case err != nil:
		stream.Close()
		if !errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() == nil { // after a timeout the program may hang for longer
			<-c.exited
		}
		return fail(diagnostics.EngineGone, fmt.Errorf("the program has not answered: %w", err), engine.Tail(log.Name(), 10)...)
	case w.Refused != nil:
		stream.Close()
		return nil, failed(op, w.Refused)
	case w.Protocol != Protocol:
		stream.Close()
		return nil, failed(op, mismatch(filepath.Base(path), w.Protocol, w.Module))
	}
	stream.SetDeadline(time.Time{})
	c.conn, c.log = wire.New(stream, c.handle), log.Name()
	go c.conn.Serve()
	return c, nil
}
