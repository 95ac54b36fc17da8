//go:build linux

package fusermount

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
)

var (
	distkit = flag.String("distkit", "", "the path of the command")
	victim  = flag.Bool("victim", false, "run TestVictim")
)

// TestVictim has a node that waits for its disk, until standard input closes.
//
//dist:nodes=1
func TestVictim(t *testing.T) {
	if !*victim {
		t.Skip("run by TestKilled")
	}
	n := dist.Require(t).Node(0)
	check(t, save(t, n, "first", true))
	n.Disk().Slow(time.Hour)
	go dist.Call(t.Context(), n, write, file{Path: filepath.Join(n.Dir(), "stalled")})
	fmt.Println("mounted")
	io.Copy(io.Discard, os.Stdin)
}

// A run is a running TestVictim.
type run struct {
	*testing.T
	tmp    string
	cmd    *exec.Cmd
	stdin  io.Closer
	server int
}

func (r *run) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "TMPDIR="+r.tmp, "XDG_CACHE_HOME="+r.tmp)
	return cmd
}

func (r *run) victim() *exec.Cmd { return r.command(os.Args[0], "-test.run=^TestVictim$", "-victim") }

func start(t *testing.T) *run {
	r := &run{T: t, tmp: t.TempDir()}
	r.cmd = r.victim()
	stdin, err1 := r.cmd.StdinPipe()
	stdout, err2 := r.cmd.StdoutPipe()
	check(t, err1, err2, r.cmd.Start())
	t.Cleanup(r.kill)
	if line, err := bufio.NewReader(stdout).ReadString('\n'); line != "mounted\n" {
		t.Fatalf("the victim says %q, %v", line, err)
	}
	r.stdin = stdin
	for _, pid := range host.Children(r.cmd.Process.Pid) {
		if strings.Contains(fmt.Sprint(host.Arguments(pid)), "the disk of a node") {
			r.server = pid
		}
	}
	if r.server == 0 || mounts(t, r.tmp) == nil {
		t.Fatalf("the server is process %d, and the mounts are %q", r.server, mounts(t, r.tmp))
	}
	return r
}

func (r *run) kill() {
	r.cmd.Process.Kill()
	r.cmd.Wait()
}

// killAll kills the reaper too, which leaves the mounts.
func (r *run) killAll() {
	r.cmd.Process.Signal(syscall.SIGSTOP)
	syscall.Wait4(r.cmd.Process.Pid, nil, syscall.WUNTRACED, nil)
	for _, pid := range host.Children(r.cmd.Process.Pid) {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	r.kill()
	if mounts(r, r.tmp) == nil {
		r.Fatal("nothing is left to clean up")
	}
}

func (r *run) succeeds(cmd *exec.Cmd) {
	if out, err := cmd.CombinedOutput(); err != nil {
		r.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// Whatever is killed, no mount, process or directory stays.
func TestKilled(t *testing.T) {
	for name, end := range map[string]func(*run){
		"test":           (*run).kill,
		"server":         func(r *run) { syscall.Kill(r.server, syscall.SIGKILL); r.stdin.Close(); r.cmd.Wait() },
		"both":           func(r *run) { syscall.Kill(r.server, syscall.SIGKILL); r.kill() },
		"stopped server": func(r *run) { syscall.Kill(r.server, syscall.SIGSTOP); r.kill() },
		"all, next run":  func(r *run) { r.killAll(); r.succeeds(r.victim()) },
		"all, clean":     func(r *run) { r.killAll(); r.succeeds(r.command(*distkit, "clean")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "all, clean" && *distkit == "" {
				t.Skip("needs -distkit")
			}
			r := start(t)
			children := host.Children(r.cmd.Process.Pid)
			end(r)
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				dirs, _ := filepath.Glob(filepath.Join(r.tmp, "dist-"+strings.Repeat("[a-z2-7]", 16)))
				if left := append(mounts(t, r.tmp), dirs...); left != nil {
					t.Errorf("left behind: %q", left)
				}
				for _, pid := range children {
					if lineage.Alive(pid) {
						t.Errorf("left behind: process %d %q", pid, host.Arguments(pid))
					}
				}
			})
		})
	}
}
