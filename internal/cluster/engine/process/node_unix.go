//go:build unix

package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/launch"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Descriptors of a node beyond the standard three.
const (
	fdControl  = 3
	fdLifeline = 4
	fdMemory   = 5 // if there is any
)

// A node is a running child.
type node struct {
	cmd      *exec.Cmd
	began    time.Time
	id       string
	conn     *wire.Conn
	lifeline *os.File // its write end: closed when the node has ended
	log      string
	logFrom  int64
	done     chan struct{}
	ended    func(engine.Node) // told before done is closed; may be nil
	disk     *volume.Volume    // nil if it has none of its own
	mounted  *volume.Started   // its start on that disk
	runDir   string
	tree     tree
	traced   bool // by package nettrace

	mu       sync.Mutex
	exited   bool // the process id may belong to somebody else
	exit     diagnostics.Exit
	strays   []lineage.Stray // that Sweep has not reported yet
	survivor error           // why a descendant may still run; valid after done

	stopped atomic.Bool                 // by Pause
	clock   atomic.Pointer[clock.Clock] // that traces it; nil if it has the machine's
}

// Start implements engine.Engine.
func (e *Engine) Start(ctx context.Context, s engine.Spec) (engine.Node, error) {
	r, err := e.open()
	if err != nil {
		return nil, err
	}
	if !kernelKills {
		e.Guard() // the node may be paused at once
	}
	if s.Disk != nil && volume.Fallback() != nil {
		e.Guard() // only the reaper would unmount it
	}
	begin := time.Now()
	seq := e.seq.Add(1)
	hello := make(chan struct{})
	o := s.Launch
	n, err := nettrace.Launch(tracer(o, s.Disk), "", func() (*node, error) { return e.spawn(r, seq, s, o, hello) })
	if err != nil {
		return nil, err
	}
	if s.Spawned != nil {
		s.Spawned(n)
	}
	r.enter()
	if s.Channel != nil {
		return n, nil
	}
	if err := n.greet(ctx, r, begin, hello); err != nil {
		return nil, err
	}
	return n, nil
}

// tracer returns the tracer of a node's network calls, or nil. It takes the place of the one that the
// node's disk would have.
func tracer(o launch.Options, disk *volume.Volume) *nettrace.Tracer {
	if o.Trace == nil || disk == nil {
		return o.Trace
	}
	t := *o.Trace
	t.Sync = disk.Sync
	return &t
}

// greet waits for a node's hello. Without one it kills the node, and says why.
func (n *node) greet(ctx context.Context, r *run, begin time.Time, hello <-chan struct{}) error {
	f := diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node"}
	garbled := n.conn.Done()
	for {
		select {
		case <-hello:
			return nil
		case <-garbled:
			if garbled = nil; !errors.Is(n.conn.Err(), wire.ErrProtocol) {
				continue // it has ended, or is about to
			}
		case <-n.done:
			exit := n.Exit()
			f.Exit = &exit
			f.OOMBefore = r.oomKills()
		case <-ctx.Done():
			f.Err = ctx.Err()
			if f.Err == context.DeadlineExceeded { // somebody wants to know why
				f.PID = n.PID()
				n.question(&f)
			}
		}
		break
	}
	n.Kill()
	engine.BlameChannel(n, &f)
	f.Log, f.Elapsed = engine.LogTail(n), time.Since(begin)
	return &engine.Error{Failure: f}
}

// stacksTime is how long a node may take to print its stacks.
const stacksTime = 500 * time.Millisecond

// question has a node that does not answer examined, and its goroutines
// printed into its log, before it is killed.
func (n *node) question(f *diagnostics.Failure) {
	diagnostics.Gather(context.Background(), f)
	if p := f.Facts.Process; p != nil && p.Stopped {
		return // nor would it hear this
	}
	if n.Interrupt("SIGQUIT") != nil {
		return
	}
	select {
	case <-n.done:
	case <-time.After(stacksTime):
	}
}

// spawn starts the process. It has not said anything when spawn returns.
func (e *Engine) spawn(r *run, seq int64, s engine.Spec, o launch.Options, hello chan<- struct{}) (_ *node, err error) {
	var closers []*os.File
	defer func() {
		for _, f := range closers {
			f.Close()
		}
	}()
	failed := func(phase diagnostics.Phase, op, path string, err error) error {
		return &engine.Error{Failure: diagnostics.Failure{Phase: phase, Op: op, Path: path, Err: err}}
	}
	ours, theirs, err := Socketpair()
	if err != nil {
		return nil, failed(diagnostics.PhasePrepare, "make a control channel", "", err)
	}
	closers = append(closers, theirs)
	defer ours.Close() // FileConn makes a descriptor of its own
	read, write, err := os.Pipe()
	if err != nil {
		return nil, failed(diagnostics.PhasePrepare, "make a lifeline", "", err)
	}
	closers = append(closers, read)
	defer func() {
		if err != nil {
			write.Close()
		}
	}()
	logName := s.Log
	if logName == "" {
		logName = filepath.Join(r.dir, fmt.Sprintf("%d.log", seq))
	}
	log, err := os.OpenFile(logName, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, failed(diagnostics.PhasePrepare, "create a log file", logName, err)
	}
	closers = append(closers, log)
	path, key, err := host.Binary()
	if o.Binary != "" {
		path = o.Binary
		key, err = procfs.FileKey(path)
	}
	if err != nil {
		return nil, failed(diagnostics.PhaseExec, "find the test binary", path, err)
	}
	n := &node{began: time.Now(), id: r.nodeID(seq), runDir: r.dir, log: logName, logFrom: engine.LogSize(logName), lifeline: write, done: make(chan struct{}), ended: s.Ended, disk: s.Disk}
	n.cmd = &exec.Cmd{
		Path: path,
		// The flags too: what the package's own flags say holds on nodes as well.
		Args:       e.args,
		Dir:        e.wd,
		Env:        append(s.Env[:len(s.Env):len(s.Env)], envRun+"="+n.id, envNode+"="+protocol+" "+key),
		Stdout:     log,
		Stderr:     log,
		ExtraFiles: []*os.File{theirs, read},
	}
	var memory wire.Memory
	defer func() {
		if err != nil && memory.Free != nil {
			memory.Free()
		}
	}()
	if s.Channel == nil {
		var f *os.File
		if f, memory = newMemory(); f != nil {
			closers = append(closers, f)
			n.cmd.ExtraFiles = append(n.cmd.ExtraFiles, f)
			n.cmd.Env[len(n.cmd.Env)-1] += withMemory
		}
	}
	pidfd := -1
	n.cmd.SysProcAttr = sysProcAttr(&pidfd)
	if err := n.begin(o, func() error { return begin(n.cmd, s.Host) }); err != nil {
		return nil, failed(diagnostics.PhaseExec, "start the test binary as a node", path, err)
	}
	n.watch(pidfd)
	stream, err := net.FileConn(ours)
	if err != nil {
		n.Kill()
		return nil, failed(diagnostics.PhasePrepare, "use a control channel", "", err)
	}
	if s.Channel != nil {
		s.Channel(stream)
		return n, nil
	}
	n.conn = wire.NewShared(stream, memory, s.Handler)
	n.conn.Hear(Greeted(hello))
	n.conn.Start()
	return n, nil
}

// A gate is a process that waits to become a node's program.
type gate interface {
	Run() error
	Cancel()
}

// begin has start start the process, and returns when that is on its way to the node's program,
// on a disk of its own if it is to have one, and with its clock unless that is nil.
func (n *node) begin(o launch.Options, start func() error) (err error) {
	c := o.Clock
	n.traced = o.Trace != nil || n.disk != nil && nettrace.Available() == nil // a disk has its syncs traced
	var gate gate
	switch {
	case n.disk != nil:
		n.mounted, err = n.disk.Prepare(n.cmd)
		gate = n.mounted
	case c != nil:
		gate, err = clock.NewGate(n.cmd)
	default:
		return start()
	}
	if err != nil {
		return err
	}
	if err := start(); err != nil {
		gate.Cancel()
		return err
	}
	if c != nil {
		err = n.UseClock(c)
	}
	if err == nil {
		err = gate.Run()
	} else {
		gate.Cancel()
	}
	if err != nil {
		unix.Kill(-n.cmd.Process.Pid, unix.SIGKILL)
		n.cmd.Wait()
		n.unmount()
	}
	return err
}

// unmount follows the exit of all the node's processes.
func (n *node) unmount() {
	if n.mounted != nil {
		n.mounted.Release()
	}
}

// UseClock gives all processes of the node a clock, until they exit.
func (n *node) UseClock(c *clock.Clock) error {
	n.mu.Lock() // keeps the process from being reaped
	defer n.mu.Unlock()
	if n.exited {
		return os.ErrProcessDone
	}
	before := n.clock.Swap(c)
	err := c.Follow(n.PID(), n.traced)
	if err != nil {
		n.clock.Store(before)
	}
	return err
}

// begin starts a process, in the network of a host if that is not nil. It is a
// child of this process either way.
func begin(cmd *exec.Cmd, host *namespaces.Host) error {
	if host != nil {
		return host.Start(cmd)
	}
	return forkexec.Start(cmd)
}

// sendBuffer is what a side can write, in bytes, before the other one has to be
// scheduled: with the usual 208 KiB a call with a MiB takes a third longer.
const sendBuffer = 1 << 20

// Socketpair returns two ends that no child inherits by accident.
func Socketpair() (ours, theirs *os.File, err error) {
	syscall.ForkLock.RLock()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fds[0])
		unix.CloseOnExec(fds[1])
		// What the system has less of, or more, is as good.
		unix.SetsockoptInt(fds[0], unix.SOL_SOCKET, unix.SO_SNDBUF, sendBuffer)
		unix.SetsockoptInt(fds[1], unix.SOL_SOCKET, unix.SO_SNDBUF, sendBuffer)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	return os.NewFile(uintptr(fds[0]), "control"), os.NewFile(uintptr(fds[1]), "control"), nil
}

// watch follows a process that has just started.
func (n *node) watch(pidfd int) {
	n.follow()
	afterExit(n.cmd, pidfd, n.reap)
}

// reap follows the exit of the process. Its descendants are killed before it is reaped: until
// then the group's id cannot be given to anybody else.
func (n *node) reap() {
	n.mu.Lock()
	n.exited = true
	n.mu.Unlock()
	strays, err := n.tree.End(groupTime)
	n.mu.Lock()
	n.strays, n.survivor = strays, err
	unix.Kill(-n.cmd.Process.Pid, unix.SIGKILL)
	n.cmd.Wait() // its error is in the ProcessState
	n.exit = exitOf(n.cmd.ProcessState)
	n.mu.Unlock()
	awaitGroup(n.cmd.Process.Pid)
	n.unmount()
	n.lifeline.Close()
	if n.ended != nil {
		n.ended(n)
	}
	close(n.done)
}

// groupTime is how long the killed rest of a group may take to be gone: one that
// has to give back gigabytes takes a while.
const groupTime = 10 * time.Second

// awaitGroup waits for the killed rest of a group: until it is gone it has its
// ports and locks, and a node that is restarted wants them. Where nobody reaps
// orphans they look as if they lived.
func awaitGroup(pgid int) {
	begin := time.Now()
	for pause := time.Millisecond; unix.Kill(-pgid, 0) == nil; time.Sleep(pause) {
		if took := time.Since(begin); took > 100*time.Millisecond {
			if took > groupTime || !groupLives(pgid) {
				return
			}
			pause = 10 * time.Millisecond
		}
	}
}

func exitOf(s *os.ProcessState) diagnostics.Exit {
	if s == nil {
		return diagnostics.Exit{Code: -1}
	}
	if w, ok := s.Sys().(syscall.WaitStatus); ok && w.Signaled() {
		return diagnostics.Exit{Code: -1, Signal: w.Signal().String()}
	}
	return diagnostics.Exit{Code: s.ExitCode()}
}

// signal reaches the node's whole process group. A node that has ended is no
// error: it is how every node ends.
func (n *node) signal(sig syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.exited {
		return os.ErrProcessDone
	}
	err := unix.Kill(-n.cmd.Process.Pid, sig)
	// A zombie is about to be reaped. macOS refuses a group that has only those (killpg1 in XNU), but not
	// the zombie itself, as it would a process of another user.
	if err == unix.ESRCH || err == unix.EPERM && unix.Kill(n.cmd.Process.Pid, 0) != unix.EPERM {
		return os.ErrProcessDone
	}
	return os.NewSyscallError("kill", err)
}

func (n *node) PID() int              { return n.cmd.Process.Pid }
func (n *node) Conn() *wire.Conn      { return n.conn }
func (n *node) Done() <-chan struct{} { return n.done }

func (n *node) Exit() diagnostics.Exit {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.exit
}

func (n *node) LogFile() string { return n.log }
func (n *node) LogFrom() int64  { return n.logFrom }

func (n *node) Kill() error {
	n.tree.Kill()
	if err := n.signal(unix.SIGKILL); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	if n.disk != nil {
		n.release()
	}
	<-n.done
	if n.conn != nil {
		n.conn.Close()
	}
	return n.survivor
}

// stuckTime is how long a node that was killed may wait for its disk.
const stuckTime = 2 * time.Second

// release returns when a node that was killed is gone, or does not have to wait for its disk any more.
func (n *node) release() {
	for {
		select {
		case <-n.done:
			return
		case <-time.After(stuckTime):
		}
		if n.tree.Blocked() {
			n.disk.Abort()
			return
		}
	}
}

func (n *node) Resume() error {
	n.stopped.Store(false)
	err := n.tree.Resume() // first: a parent is not to find its children stopped
	return cmp.Or(n.signal(unix.SIGCONT), err)
}

func (n *node) Pause() error {
	if err := n.signal(unix.SIGSTOP); err != nil {
		return err
	}
	if !toldAgain && n.stopped.Load() {
		return nil
	}
	if err := n.awaitStop(); err != nil {
		n.Resume() // a node is paused entirely or not at all
		return err
	}
	n.stopped.Store(true)
	return nil
}

// awaitStop returns when the node is stopped.
func (n *node) awaitStop() error {
	begin, patience := time.Now(), 20*time.Millisecond
	told := false // of the stop, by a system that does not tell it again
	// The signal is under way to every thread. A blocking wait could miss the
	// end of a node that is killed meanwhile; so look, with growing pauses.
	for pause := 10 * time.Microsecond; ; pause = min(2*pause, time.Millisecond) {
		stopped, err := hasStopped(n.cmd.Process.Pid)
		if err != nil {
			return err
		}
		if !toldAgain {
			stopped = stopped || told
			told = stopped
		}
		if c := n.clock.Load(); c != nil {
			stopped = c.Paused()
		}
		if !stopped && n.disk != nil && pause == time.Millisecond {
			stopped = n.tree.PauseFirst()
		}
		if stopped { // only now, or it could react to the stop of a child
			if all, err := n.tree.Pause(); err != nil || all {
				return err
			}
		}
		select {
		case <-n.done:
			return os.ErrProcessDone
		case <-time.After(pause):
		}
		if told || time.Since(begin) < patience {
			continue
		}
		// A child that was stopped between vfork and exec keeps the thread that
		// started it from stopping: it has to get on first.
		if err := n.Resume(); err != nil {
			return err
		}
		time.Sleep(patience / 20)
		if err := n.signal(unix.SIGSTOP); err != nil {
			return err
		}
		begin, patience = time.Now(), min(2*patience, time.Second)
	}
}

// Sweep implements engine.Engine. It only reports: descendants end with their node.
func (e *Engine) Sweep(nodes []engine.Node) (found []string) {
	for _, n := range nodes {
		if n, ok := n.(*node); ok {
			n.mu.Lock()
			for _, s := range n.strays {
				found = append(found, describeCommand(s.PID, s.Args))
			}
			n.strays = nil
			n.mu.Unlock()
		}
	}
	return found
}

func describeCommand(pid int, args []string) string {
	command := "exiting"
	if args != nil {
		command = diagnostics.CommandLine(args)
	}
	return fmt.Sprintf("process %d (%s)", pid, command)
}
