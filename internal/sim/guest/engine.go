//go:build linux && (amd64 || arm64)

package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/machine"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A simulator implements placement.Simulator. Each node gets a copy with its own host.
type simulator struct {
	files *process.Engine // its file operations work unchanged
	dir   string          // where nodes of the test binary start
	host  *kernel.Host
}

const root = job.TempDir + "/dist-simulated"

func (s *simulator) Root() (string, error)        { return root, os.MkdirAll(root, 0o700) }
func (s *simulator) Discard(dir string)           { s.files.Discard(dir) }
func (s *simulator) Guard()                       {}
func (s *simulator) Sweep([]engine.Node) []string { return nil }
func (s *simulator) Close() error                 { return nil }

func (s *simulator) Prepare(ctx context.Context, d engine.Directory) error {
	d.User = nil // a simulation has one
	return s.files.Prepare(ctx, d)
}

func (s *simulator) ReadFile(ctx context.Context, d engine.Directory, name string) ([]byte, error) {
	return s.files.ReadFile(ctx, d, name)
}

func (s *simulator) WriteFile(ctx context.Context, d engine.Directory, name string, data []byte, perm fs.FileMode) error {
	return s.files.WriteFile(ctx, d, name, data, perm)
}

func (s *simulator) Nodes(names []string) (nodes []placement.Simulator) {
	var hosts []*kernel.Host
	machine.InKernel(func() { hosts = machine.Kernel.NewCluster(names...) })
	for _, host := range hosts {
		nodes = append(nodes, &simulator{s.files, s.dir, host})
	}
	return nodes
}

func (s *simulator) Disk(dir string) *volume.Volume {
	var answer func(volume.Request) volume.Reply
	machine.InKernel(func() { answer = s.host.NewDisk(dir).Answer })
	return volume.Served(dir, func(request volume.Request) (reply volume.Reply) {
		if request.Op == diskproto.OpPowerOff || request.Op == diskproto.OpFaults && len(request.Faults) > 0 {
			machine.NoteDiskFault(s.host)
		}
		machine.InKernel(func() { reply = answer(request) })
		return reply
	})
}

// Executable returns a file that stands for a linked program. It has only the descriptions of the program's sites.
func (s *simulator) Executable(p *config.Program) *program.Executable {
	if p == nil {
		return &program.Executable{Executable: gobuild.Executable{Path: machine.Job.Args[0]}}
	}
	name := support.LinkName(p)
	if !machine.IsLinked(name) || support.Program(p) != nil {
		machine.Finish(job.Report{Needs: p.Name})
	}
	file := path.Join(job.BinDir, name, p.Name)
	machine.InKernel(func() { machine.Kernel.FS.Install(file, syscall.S_IFREG|0o755, machine.Job.Sites[name]) })
	return &program.Executable{Executable: gobuild.Executable{Path: file, Key: name}}
}

func (s *simulator) Run(ctx context.Context, c engine.Command) (engine.Node, error) {
	name, isProgram := strings.CutPrefix(path.Dir(c.Path), job.BinDir+"/")
	if !isProgram {
		machine.Refuse("unsupported: the test ran the command " + c.Path + ", which is not a Go package")
	}
	n, err := s.spawn(ctx, name, c)
	if err != nil {
		return nil, err
	}
	return n, nil
}

func (s *simulator) spawn(ctx context.Context, name string, c engine.Command) (_ *simulatedNode, err error) {
	var delay time.Duration
	machine.InKernel(func() { delay = machine.Kernel.ExecTime() })
	time.Sleep(delay)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	n := s.newNode(c.Log)
	command := kernel.Command{Executable: c.Path, Dir: c.Dir, Stdout: n.log, Stderr: cmp.Or(c.Stderr, n.log)}
	env := (&exec.Cmd{Env: c.Env}).Environ() // without duplicates
	if inherited := slices.Index(env, "HOSTNAME="+os.Getenv("HOSTNAME")); inherited >= 0 {
		env[inherited] = "HOSTNAME=" + s.host.Net.Hostname
	}
	if n.process, err = machine.Start(s.host, name, command, append([]string{c.Path}, c.Args...), env); err != nil {
		return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Op: "start " + path.Base(c.Path), Path: c.Path, Dir: c.Dir, Err: err}}
	}
	if clock := c.Launch.Clock; clock != nil {
		err = n.UseClock(clock)
	}
	return n, err
}

// newNode returns a node without a process. log may be "".
func (s *simulator) newNode(log string) *simulatedNode {
	log = cmp.Or(log, path.Join(root, s.host.Net.Name+".log"))
	return &simulatedNode{log: log, logFrom: engine.LogSize(log)}
}

// embed starts a node in the test's process.
func (s *simulator) embed(spec engine.Spec) (_ *simulatedNode, err error) {
	n := s.newNode(spec.Log)
	n.process, err = machine.Embed(s.host, kernel.Command{Executable: machine.Job.Args[0], Dir: s.dir, Stdout: n.log, Stderr: n.log})
	return n, err
}

func (s *simulator) Start(ctx context.Context, spec engine.Spec) (_ engine.Node, err error) {
	args, began := machine.Job.Args, time.Now()
	var n *simulatedNode
	if spec.Embedded {
		n, err = s.embed(spec)
	} else {
		n, err = s.spawn(ctx, job.TestProgram, engine.Command{Path: args[0], Args: args[1:], Env: spec.Env, Dir: s.dir, Log: spec.Log, Launch: spec.Launch})
	}
	if err != nil {
		return nil, err
	}
	var fd, theirs int
	machine.InKernel(func() { fd, theirs = kernel.Connect(machine.Test, n.process) })
	if spec.Embedded {
		machine.GoAs(n.process, func() { (&node.Embedding{Exit: os.Exit, Log: os.Stderr}).Serve(parent{theirs}) })
	}
	if n.conn, err = controlChannel(fd, spec.Handler); err != nil {
		return nil, errors.Join(err, n.Kill())
	}
	hello := make(chan struct{})
	n.conn.Hear(process.Greeted(hello))
	n.conn.Start()
	if spec.Spawned != nil {
		spec.Spawned(n)
	}
	f := diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node"}
	select {
	case <-hello:
		return n, nil
	case <-n.Done():
		f.Exit = new(n.Exit())
	case <-ctx.Done():
		f.Err = ctx.Err()
		n.Interrupt("SIGQUIT") // for its stacks
	}
	n.Kill()
	f.Log, f.Elapsed = engine.LogTail(n), time.Since(began)
	return nil, &engine.Error{Failure: f}
}

// controlChannel takes ownership of a socket's descriptor.
func controlChannel(fd int, h wire.Handler) (*wire.Conn, error) {
	f := os.NewFile(uintptr(fd), "control")
	defer f.Close()
	stream, err := net.FileConn(f)
	if err != nil {
		return nil, fmt.Errorf("use the control channel: %w", err)
	}
	return wire.New(stream, h), nil
}

// parent implements node.Parent.
type parent struct{ channel int } // a descriptor

func (p parent) Serve(h wire.Handler, ready func(*wire.Conn)) error {
	conn, err := controlChannel(p.channel, h)
	if err != nil {
		return err
	}
	ready(conn)
	if err := conn.Tell(process.MethodHello, nil); err != nil {
		return err
	}
	return conn.Serve()
}

func (parent) Abandoned() { syscall.Kill(0, syscall.SIGKILL) }
