package launcher

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/passfd"
)

// ReplyTimeout is how long a server may take to answer a request.
const ReplyTimeout = 60 * time.Second

// lifelineFD is the server's read end of a pipe that closes when its parent exits.
const lifelineFD = 3

// A Server is a child process that answers requests and never outlives its parent.
// Only PID and Kill may be called concurrently with other methods.
type Server struct {
	cmd      *exec.Cmd
	stderr   strings.Builder
	socket   int
	lifeline *os.File // the write end
}

// Start starts a server in its own process group. The binary must call [Role.Serve]
// from an init function. The title appears in process listings.
func (r Role) Start(title string, namespaces Namespaces) (*Server, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer read.Close()
	s := &Server{lifeline: write}
	s.cmd = &exec.Cmd{
		Args:        []string{os.Args[0], "(dist: " + title + ")"},
		Dir:         "/",
		Env:         without(os.Environ(), "GOCOVERDIR"),
		Stderr:      &s.stderr,
		ExtraFiles:  []*os.File{read},
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	namespaces.Apply(s.cmd.SysProcAttr)
	var child *os.File
	if s.socket, child, err = r.Prepare(s.cmd, nil); err != nil {
		write.Close()
		return nil, err
	}
	defer child.Close()
	timeout := unix.NsecToTimeval(ReplyTimeout.Nanoseconds())
	unix.SetsockoptTimeval(s.socket, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &timeout)
	if err := forkexec.Start(s.cmd); err != nil {
		unix.Close(s.socket)
		write.Close()
		return nil, err
	}
	return s, nil
}

// Serve returns at once unless [Role.Start] started this process. In that case it
// calls serve with the socket on which requests arrive, and then exits.
func (r Role) Serve(serve func(socket int)) {
	socket, ok := r.Assume(nil)
	if !ok {
		return
	}
	unix.CloseRange(lifelineFD, ^uint(0)>>1, unix.CLOSE_RANGE_CLOEXEC)
	unix.CloseOnExec(lifelineFD) // for kernels without close_range
	if dieWithParent() {
		serve(socket)
	}
	os.Exit(0)
}

// dieWithParent makes the kernel kill this process, even while it is stopped, when
// the lifeline closes. It returns false if the lifeline has closed already.
func dieWithParent() bool {
	KillOnClose(lifelineFD, os.Getpid())
	n, _ := unix.Poll([]unix.PollFd{{Fd: lifelineFD, Events: unix.POLLIN}}, 0)
	return n <= 0
}

// KillOnClose makes the kernel kill a process, or the group -pid, when the other end of a pipe
// is closed from now on.
func KillOnClose(pipe uintptr, pid int) {
	_, err := unix.FcntlInt(pipe, unix.F_SETOWN, pid)
	if err == nil {
		_, err = unix.FcntlInt(pipe, unix.F_SETSIG, int(unix.SIGKILL))
	}
	if err == nil {
		unix.FcntlInt(pipe, unix.F_SETFL, unix.O_ASYNC|unix.O_NONBLOCK)
	}
}

// Call sends a request with descriptors, decodes the reply, and returns the
// descriptors that came with it. After [ReplyTimeout] it fails with EAGAIN.
//
// Any error but [passfd.ErrLost] kills the server, because the next request would
// get the reply to this one.
func (s *Server) Call(request, reply any, descriptors ...int) (received []int, err error) {
	if err = passfd.Send(s.socket, request, descriptors...); err == nil {
		received, err = passfd.Receive(s.socket, reply)
	}
	if err != nil && err != passfd.ErrLost {
		s.Kill()
		s.cmd.Wait()
	}
	return received, err
}

// Stderr returns the server's trimmed error output. Use it only after Call or Close
// has killed the server.
func (s *Server) Stderr() string { return strings.TrimSpace(s.stderr.String()) }

// Status returns how the server has exited. Use it only after Call or Close has killed the server.
func (s *Server) Status() string { return s.cmd.ProcessState.String() }

// PID returns the server's process id.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// Kill kills the server without waiting for it. Close must still be called.
func (s *Server) Kill() { s.cmd.Process.Kill() }

// Close kills the server, waits for it and releases its descriptors. Call it once.
func (s *Server) Close() {
	s.Kill()
	s.cmd.Wait()
	unix.Close(s.socket)
	s.lifeline.Close()
}
