// Localpods is a pod engine for dist's own tests. Each pod is a local process, with namespaces in place of a
// container, so dist's side of pods can be tested without Kubernetes. It needs ip, mount and user namespaces.
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/external"
)

// inside is the variable that is set in the child process, which has its own network namespace for pods.
const inside = "LOCALPODS_INSIDE"

func main() {
	if os.Getenv(inside) == "" {
		if err := enter(); err != nil {
			fmt.Fprintln(os.Stderr, "localpods:", err)
			os.Exit(1)
		}
		return
	}
	external.Main("localpods", open)
}

// enter runs this program again, in a user namespace where it may create networks.
func enter() error {
	c := exec.Command("/proc/self/exe")
	c.Env = append(os.Environ(), inside+"=1")
	c.Stdin, c.Stderr = os.Stdin, os.Stderr
	c.ExtraFiles = []*os.File{os.NewFile(3, "streams")}
	c.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	return c.Run()
}

// pods implements external.Pods.
type pods struct {
	mu    sync.Mutex
	count int
	ended map[string]error // the result of each pod that has exited, by name
	all   []*exec.Cmd
}

func open(ctx context.Context, _ string) (external.Backend, error) {
	if err := ip(ctx, "link add pods type bridge"); err != nil {
		return nil, err
	}
	return &pods{ended: make(map[string]error)}, ip(ctx, "link set pods up")
}

func ip(ctx context.Context, args string) error {
	if out, err := exec.CommandContext(ctx, "ip", strings.Fields(args)...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", args, err, out)
	}
	return nil
}

// script is what a pod does before its program starts. Its arguments are the address, the pod's own directory, and the
// program's arguments. Mounting the directory may hide the program, so the program is passed as descriptor 3. Descriptor 4
// reaches EOF when the pod has its network interface.
const script = `read -r _ <&4; addr=$1 dir=$2; shift 2
ip link set lo up && ip addr add "$addr/16" dev eth0 && ip link set eth0 up &&
mount --make-rprivate / && mount -t proc proc /proc && mount -t tmpfs tmpfs "$dir" && exec /proc/self/fd/3 "$@" 4<&-`

// Pod implements external.Pods.
func (p *pods) Pod(ctx context.Context, r external.PodRequest, stream net.Conn) (external.Pod, error) {
	p.mu.Lock()
	p.count++
	number := p.count
	p.mu.Unlock()
	name, addr := fmt.Sprintf("local-%d", number), fmt.Sprintf("10.99.%d.%d", number/250, 1+number%250)

	program, err := os.Open(r.Path)
	if err != nil {
		return external.Pod{}, err
	}
	defer program.Close()
	wired, begin, err := os.Pipe()
	if err != nil {
		return external.Pod{}, err
	}
	defer wired.Close()
	defer begin.Close()
	std, err := stream.(*net.UnixConn).File()
	if err != nil {
		return external.Pod{}, err
	}
	defer std.Close()

	c := exec.Command("sh", append([]string{"-c", script, "sh", addr, r.Dir}, r.Args...)...)
	c.Env = append(r.Env, "DIST_POD_IP="+addr, "PATH="+os.Getenv("PATH"))
	c.Stdin, c.Stdout, c.Stderr = std, std, os.Stderr
	c.ExtraFiles = []*os.File{program, wired}
	c.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID}
	if err := c.Start(); err != nil {
		return external.Pod{}, fmt.Errorf("start a pod: %w", err)
	}
	p.mu.Lock()
	p.all = append(p.all, c)
	p.mu.Unlock()
	go func() {
		err := c.Wait()
		p.mu.Lock()
		p.ended[name] = err
		p.mu.Unlock()
		stream.Close()
	}()
	return external.Pod{Name: name}, errors.Join(
		ip(ctx, fmt.Sprintf("link add pod%d master pods type veth peer name eth0 netns %d", number, c.Process.Pid)),
		ip(ctx, fmt.Sprintf("link set pod%d up", number)))
}

// Why implements external.Pods.
func (p *pods) Why(ctx context.Context, pod string) string {
	for ctx.Err() == nil {
		p.mu.Lock()
		err, over := p.ended[pod]
		p.mu.Unlock()
		if over {
			return fmt.Sprintf("its program has ended: %v", err)
		}
		time.Sleep(time.Millisecond)
	}
	return "it runs"
}

// Close implements external.Backend.
func (p *pods) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.all {
		c.Process.Kill() // killing PID 1 kills all other processes of its namespace
	}
	return nil
}
