package verifier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/internal/text/testify"
)

// A process is a running verifier.
type process struct {
	cmd      *exec.Cmd
	conn     *wire.Conn
	lifeline *os.File
	exited   chan struct{} // closed once the process is a zombie, so its PID has not been reused
	output   output
	mount    *volume.Started // nil without a disk

	mu       sync.Mutex
	failures []string // reported through dist.T
}

// Run executes a job. An error is not a verdict on the state: the function could not be called, or ctx has ended.
func Run(ctx context.Context, j Job) (r Result, err error) {
	begin := time.Now()
	layout, routed := fusermount.LayoutOf(j.Node.Identity.Dir)
	if routed {
		var end func() error
		if end, err = layout.Redirect(); err != nil {
			return r, err
		}
		defer func() { err = cmp.Or(end(), err) }()
		if j.State, err = nest(j.State, filepath.Base(layout.Plain)); err != nil {
			return r, err
		}
	}
	var disk *volume.Volume
	if j.Record != "" {
		disk = volume.NewAt(j.State, j.Node.Identity.Dir)
		defer func() { err = cmp.Or(err, keepRecord(disk, j)) }()
	}
	p, err := startJob(j, disk, routed)
	if err != nil {
		return r, err
	}
	hung := make(chan bool, 1)
	go func() { hung <- p.watch(ctx, j.Timeout) }()
	started, failure := p.call(j)
	r.Hung = <-hung
	exit := p.reap()
	r.Output, r.Took = p.output.String(), time.Since(begin)
	switch {
	case ctx.Err() != nil:
		return r, ctx.Err()
	case !started:
		return r, fmt.Errorf("a new process of the test binary did not get to TestMain (%v): %s", exit, strings.TrimSpace(r.Output))
	}

	if j.Inspect != nil {
		j.Inspect(j.State)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	panicked, isPanic := errors.AsType[*wire.PanicError](failure)
	switch {
	case len(p.failures) > 0:
		r.Symptom, r.Detail = testify.Plain(p.failures[0]), strings.Join(p.failures[1:], "\n")
	case isPanic:
		r.Symptom, r.Detail = "panic: "+panicked.Value, panicked.Stack
	case failure != nil && !errors.Is(failure, wire.ErrClosed):
		r.Symptom, r.Returned = cmp.Or(strings.TrimSpace(failure.Error()), "an error without text"), true
	case r.Hung:
		r.Symptom, r.Detail = fmt.Sprintf("hang: it did not finish in %v", j.Timeout.Round(100*time.Millisecond)), verifyTrace(r.Output)
	case failure != nil || !exit.Success():
		r.Symptom, r.Detail = lastWords(exit.String(), r.Output)
	}
	return r, nil
}

func startInNamespace(j Job) (p *process, err error) {
	for _, namespaces := range launcher.Candidates(unix.CLONE_NEWNS, unix.CAP_SYS_ADMIN) {
		if p, err = start(j.Node.Env, bind{From: j.State, To: j.Node.Identity.Dir, WorkDir: j.Node.WorkDir}, namespaces, nil); !errors.Is(err, unix.EPERM) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("start a process in a mount namespace: %w", err)
	}
	return p, nil
}

// startJob starts a process that sees the job's state, through disk unless that is nil. routed says that fusermount3 has mounted
// the node's disk.
func startJob(j Job, disk *volume.Volume, routed bool) (*process, error) {
	env := slices.Clip(j.Node.Env)
	switch {
	case routed && disk != nil:
		env = append(env, fusermount.EnvState+"="+fusermount.Layout{Plain: j.State}.Disk())
	case routed:
		env = append(env, fusermount.EnvState+"="+j.State)
	case disk == nil:
		return startInNamespace(j)
	}
	return start(env, bind{WorkDir: j.Node.WorkDir}, launcher.Namespaces{}, disk)
}

// nest moves a state one level down, since the router's link can only change the parent of the node's directory.
func nest(state, name string) (string, error) {
	parent, err := filepath.EvalSymlinks(state)
	if err != nil {
		return "", err
	}
	state, aside := filepath.Join(parent, name), parent+".aside"
	if err := os.Rename(parent, aside); err != nil {
		return "", err
	}
	if err := os.Mkdir(parent, 0o700); err != nil {
		return "", err
	}
	return state, os.Rename(aside, state)
}

// keepRecord closes the disk of a process that has exited, and moves its record. That is complete when the mount has ended, which
// a busy machine delays. If a daemon keeps the mount, whoever reads the record finds it incomplete.
func keepRecord(disk *volume.Volume, j Job) error {
	for try := 0; try < 5 && errors.Is(disk.Await(), unix.ETIMEDOUT); {
		try++
	}
	return errors.Join(disk.Close(), os.Rename(fileop.Path(j.State), j.Record))
}

func start(env []string, b bind, namespaces launcher.Namespaces, disk *volume.Volume) (*process, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer read.Close()
	p := &process{lifeline: write, exited: make(chan struct{})}
	p.cmd = &exec.Cmd{
		Args: os.Args, Dir: workdir.Start(), Env: env, Stdout: &p.output, Stderr: &p.output, ExtraFiles: []*os.File{read},
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
		WaitDelay:   100 * time.Millisecond, // a daemon may keep the output open
	}
	namespaces.Apply(p.cmd.SysProcAttr)
	socket, theirs, err := role.Prepare(p.cmd, b)
	if err != nil {
		write.Close()
		return nil, err
	}
	defer theirs.Close()
	ours := os.NewFile(uintptr(socket), "control")
	defer ours.Close()
	stream, err := net.FileConn(ours)
	if err == nil {
		if err = p.launch(disk); err != nil {
			stream.Close()
		}
	}
	if err != nil {
		write.Close()
		return nil, err
	}
	p.conn = wire.New(stream, p.handle)
	go p.conn.Serve()
	go func() {
		for unix.Waitid(unix.P_PID, p.cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
		}
		p.signal(unix.SIGKILL) // a child that the process was starting still has the socket open
		close(p.exited)
	}()
	return p, nil
}

// launch starts the command, on a disk unless that is nil.
func (p *process) launch(disk *volume.Volume) (err error) {
	if disk == nil {
		return forkexec.Start(p.cmd)
	}
	if p.mount, err = disk.Prepare(p.cmd); err != nil {
		return err
	}
	if err := forkexec.Start(p.cmd); err != nil {
		p.mount.Cancel()
		return err
	}
	if err = p.mount.Run(); err != nil {
		p.signal(unix.SIGKILL)
		p.cmd.Wait()
		p.mount.Release()
	}
	return err
}

func (p *process) signal(sig unix.Signal) { unix.Kill(-p.cmd.Process.Pid, sig) }

// call runs the functions and their cleanups, after which the process exits. started is false if it
// never answered.
func (p *process) call(j Job) (started bool, failure error) {
	ctx := context.Background() // watch terminates the process
	id, err := wire.Marshal(j.Node.Identity)
	if err == nil {
		err = p.conn.Tell(nodeproto.MethodAssign, id)
	}
	if err == nil {
		_, err = p.conn.Call(ctx, nodeproto.MethodPing, nil)
	}
	if err != nil {
		return false, err
	}
	for i := 0; i < len(j.Calls) && failure == nil; i++ {
		_, failure = wire.Ask[struct{}](ctx, p.conn, nodeproto.MethodFunc+j.Calls[i].Function, j.Calls[i].Argument)
	}
	report, err := wire.Ask[nodeproto.EndReport](ctx, p.conn, nodeproto.MethodStop, struct{}{})
	if len(report.Errors) > 0 {
		err = errors.New(report.Errors[0])
	}
	return true, cmp.Or(failure, err)
}

// handle answers the requests that the function sends to the test.
func (p *process) handle(_ context.Context, method string, body []byte) ([]byte, error) {
	if method != nodeproto.MethodSay {
		return nil, errors.New("this function runs outside the cluster, so it has no barriers and cannot emit: return an error, or use dist.T")
	}
	words, err := wire.Unmarshal[nodeproto.Words](body)
	fmt.Fprintln(&p.output, words.Text)
	if words.Fails {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.failures = append(p.failures, words.Text)
	}
	return nil, err
}

// reap is called after the exit, and releases all resources.
func (p *process) reap() *os.ProcessState {
	p.cmd.Wait()
	if p.mount != nil {
		p.mount.Release()
	}
	p.conn.Close()
	p.lifeline.Close()
	return p.cmd.ProcessState
}

const (
	tick     = 100 * time.Millisecond
	quitTime = 2 * time.Second // for a process that hangs to print its goroutines
)

// watch returns when the process has exited. It kills the process when ctx ends, or when the process hangs: when it has computed
// and slept for longer than the timeout. Time spent waiting for a busy machine does not count.
func (p *process) watch(ctx context.Context, timeout time.Duration) (hung bool) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var slept, computed time.Duration
	for slept+computed < timeout && ctx.Err() == nil {
		select {
		case <-p.exited:
			return false
		case <-ctx.Done():
		case <-ticker.C:
			cpu, asleep := sample(p.cmd.Process.Pid)
			if computed = max(computed, cpu); asleep {
				slept += tick
			}
		}
	}
	if hung = ctx.Err() == nil; hung {
		p.cmd.Process.Signal(unix.SIGQUIT)
		select {
		case <-p.exited:
		case <-time.After(quitTime):
		}
	}
	p.signal(unix.SIGKILL)
	<-p.exited
	return hung
}

// sample returns the highest CPU time of any thread of a process or of its descendants, and whether none of those threads is
// runnable or waiting for a disk.
func sample(pid int) (cpu time.Duration, asleep bool) {
	asleep = true
	for _, tid := range procfs.Threads(pid) {
		line, _ := host.Read(procfs.ThreadFile(pid, tid, "stat"))
		stat, _ := procfs.ParseStat(line)
		cpu, asleep = max(cpu, stat.CPU), asleep && stat.State != "R" && stat.State != "D"
	}
	for _, child := range host.Children(pid) {
		childCPU, childAsleep := sample(child)
		cpu, asleep = max(cpu, childCPU), asleep && childAsleep
	}
	return cpu, asleep
}
