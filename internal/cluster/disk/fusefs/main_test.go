//go:build linux

package fusefs

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
)

// envLife is the variable that makes the test binary run one of lives on a disk.
const envLife = "DIST_TEST_DISK"

// lives are the programs that child processes run in a disk's directory, by name. Each is called a life.
var lives = map[string]func(arg string) error{}

func TestMain(m *testing.M) {
	if name := os.Getenv(envLife); name != "" {
		if err := lives[name](os.Getenv(envLife + "_ARG")); err != nil {
			fmt.Fprintln(os.Stderr, name, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	testenv.SetParallel(4) // a process and its disk take turns, and wait for syncs
	os.Exit(m.Run())
}

// A bench is a disk and its processes.
type bench struct {
	*volume.Volume
	t   testing.TB
	dir string
}

func newBench(t testing.TB) *bench {
	t.Helper()
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir() + "/data"
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	v := volume.New(dir)
	b := &bench{v, t, v.Dir()}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return b
}

// A process is a child process that uses the disk.
type process struct {
	*exec.Cmd
	out   bytes.Buffer
	start *volume.Started
}

func (p *process) Wait() error {
	defer p.start.Release()
	return p.Cmd.Wait()
}

// start starts a life.
func (b *bench) start(life, arg string) *process {
	b.t.Helper()
	p := &process{Cmd: exec.Command("/proc/self/exe")}
	p.Args = []string{life}
	p.Dir = b.dir
	p.Env = append(os.Environ(), envLife+"="+life, envLife+"_ARG="+arg, "GORACE=atexit_sleep_ms=0") // not a second for each
	p.Stdout, p.Stderr = &p.out, &p.out
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	s, err := b.Prepare(p.Cmd)
	if err != nil {
		b.t.Fatal(err)
	}
	p.start = s
	if err := p.Start(); err != nil {
		s.Cancel()
		b.t.Fatal(err)
	}
	if err := s.Run(); err != nil {
		p.Process.Kill()
		p.Wait()
		b.t.Fatalf("%v\n%s", err, &p.out)
	}
	return p
}

// run runs a life until it exits by itself.
func (b *bench) run(life, arg string) string {
	b.t.Helper()
	p := b.start(life, arg)
	if err := p.Wait(); err != nil {
		b.t.Fatalf("%s: %v\n%s", life, err, &p.out)
	}
	if err := b.Await(); err != nil {
		b.t.Fatal(err)
	}
	return p.out.String()
}
