package process

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/testenv"
)

// buildPortable builds testdata/portable for Linux, but from the files that this package
// has on macOS. So the kernel kills nothing for it, and it has no marks, no pidfds and no
// search of /proc for environments. Only the source of the process table differs from a Mac.
func buildPortable(t *testing.T) string {
	t.Helper()
	here, _ := os.Getwd()
	// These are not part of this test binary, so the test cache has to be told of them.
	os.Stat("testdata/portable/main.go")
	os.ReadDir("../../../sys/procgroup")

	binary := filepath.Join(t.TempDir(), "portable")
	save := testenv.ReuseBinaries("portable "+here, filepath.Dir(binary))
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-overlay", macOSOverlay(t, here), "-o", binary, "./testdata/portable")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	save()
	return binary
}

// A portable is the test process of buildPortable, with directories of its own.
type portable struct {
	*testing.T
	binary, tmp, cache string

	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Reader
}

func (p *portable) command(args ...string) *exec.Cmd {
	cmd := exec.Command(p.binary, args...)
	cmd.Env = append(os.Environ(), "TMPDIR="+p.tmp, "XDG_CACHE_HOME="+p.cache)
	cmd.Stderr = os.Stderr
	return cmd
}

func (p *portable) start(args ...string) {
	p.cmd = p.command(args...)
	p.in, _ = p.cmd.StdinPipe()
	out, _ := p.cmd.StdoutPipe()
	out.(*os.File).SetReadDeadline(time.Now().Add(2 * time.Minute))
	p.out = bufio.NewReader(out)
	if err := p.cmd.Start(); err != nil {
		p.Fatal(err)
	}
}

func (p *portable) line() string {
	p.Helper()
	line, err := p.out.ReadString('\n')
	if err != nil {
		p.Fatalf("the test process has printed %q: %v", line, err)
	}
	return line
}

// startFamily returns the ids of a node's first process and its four descendants.
func (p *portable) startFamily(kind string, steps ...string) (pids []int) {
	p.Helper()
	p.start(append([]string{"test", kind}, steps...)...)
	line := p.line()
	for word := range strings.FieldsSeq(line) {
		pid, _ := strconv.Atoi(word)
		pids = append(pids, pid)
	}
	if len(pids) != 5 || slices.Contains(pids, 0) {
		p.Fatalf("the node has printed %q", line)
	}
	return pids
}

func (p *portable) step() {
	p.Helper()
	io.WriteString(p.in, "\n")
	p.line()
}

func (p *portable) kill9() {
	p.cmd.Process.Kill()
	p.cmd.Wait()
}

// processes returns all that are alive, the reaper included.
func (p *portable) processes() []int {
	pids, _ := host.PIDs()
	return slices.DeleteFunc(pids, func(pid int) bool {
		tmp, _ := host.Variable(pid, "TMPDIR")
		return tmp != p.tmp
	})
}

// among returns the given processes that are alive.
func (p *portable) among(pids []int) []int {
	return slices.DeleteFunc(p.processes(), func(pid int) bool { return !slices.Contains(pids, pid) })
}

func (p *portable) await(what string, done func() bool) {
	p.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			for _, pid := range p.processes() {
				s, _ := host.Stat(pid)
				p.Logf("process %d %q: %+v", pid, host.Arguments(pid), s)
			}
			p.Fatalf("after a minute it is still not true that %s", what)
		}
	}
}

// awaitHeartbeat returns when the reaper has vouched for the processes that exist now.
func (p *portable) awaitHeartbeat() {
	p.Helper()
	records, _ := filepath.Glob(filepath.Join(p.tmp, dirPrefix+"*", ".groups"))
	now := time.Now()
	p.await("the reaper renews the records", func() bool {
		info, err := os.Stat(records[0])
		return err == nil && info.ModTime().After(now)
	})
}

func (p *portable) awaitStopped(pids []int, want bool) {
	p.Helper()
	p.await("stopped is "+strconv.FormatBool(want)+" for all", func() bool {
		return !slices.ContainsFunc(pids, func(pid int) bool {
			s, ok := host.Stat(pid)
			return !ok || (s.State == "T") != want
		})
	})
}

func (p *portable) awaitNothingLeft() {
	p.Helper()
	empty(p.T, p.tmp, filepath.Join(p.cache, "dist", "runs"))
	p.await("no process is left", func() bool { return len(p.processes()) == 0 })
}

func init() { testenv.SetParallel(6) } // the cases below mostly wait

func TestPortableCleanUp(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	binary := buildPortable(t)
	run := func(name string, test func(p *portable)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &portable{T: t, binary: binary, tmp: filepath.Join(t.TempDir(), "with spaces"), cache: t.TempDir()}
			os.Mkdir(p.tmp, 0o700)
			t.Cleanup(func() {
				for _, pid := range p.processes() {
					unix.Kill(pid, unix.SIGKILL)
				}
			})
			test(p)
		})
	}
	for _, kind := range []string{"node", "program"} {
		run("kill -9 with a running "+kind, func(p *portable) {
			p.startFamily(kind)
			p.kill9()
			p.awaitNothingLeft()
		})
	}
	// The kernel sends SIGHUP and SIGCONT to a stopped group that is orphaned. Only the
	// stubborn program survives that; the others leave their groups without a leader.
	for _, kind := range []string{"node", "program", "stubborn program"} {
		run("kill -9 with a paused "+kind, func(p *portable) {
			pids := p.startFamily(kind, "pause")
			p.step()
			p.awaitStopped(pids, true)
			p.awaitHeartbeat()
			p.kill9()
			p.awaitNothingLeft()
		})
	}
	run("kill -9 in the middle of starts", func(p *portable) {
		for _, started := range []int{1, 2, 6} {
			p.start("starts")
			for range started {
				p.line()
			}
			p.kill9()
			p.awaitNothingLeft()
		}
	})
	// This also shows that it is the reaper, and nothing of Linux, that passes the tests above.
	run("kill -9 of the reaper, too", func(p *portable) {
		pids := p.startFamily("program")
		for _, pid := range p.processes() {
			if pid != p.cmd.Process.Pid && !slices.Contains(pids, pid) {
				reaper := watch(p.T, pid)
				unix.Kill(pid, unix.SIGKILL)
				reaper.gone(time.Minute)
			}
		}
		p.kill9()
		if left := p.among(pids); len(left) != len(pids) {
			p.Fatalf("of %v only %v are left without a reaper", pids, left)
		}
		out, err := p.command("clean").Output()
		if err != nil || bytes.Count(out, []byte("(portable)")) != len(pids) {
			p.Errorf("the leftovers, want %v: %v\n%s", pids, err, out)
		}
		p.awaitNothingLeft()
	})
	run("pause, resume and kill", func(p *portable) {
		pids := p.startFamily("program", "pause", "resume", "kill")
		p.step()
		p.awaitStopped(pids, true)
		p.step()
		p.awaitStopped(pids, false)
		p.step()
		if left := p.among(pids); len(left) > 0 {
			p.Errorf("left after Kill: %v", left)
		}
		if records, _ := filepath.Glob(filepath.Join(p.tmp, dirPrefix+"*", ".groups", "*")); len(records) > 0 {
			p.Errorf("records are left after Kill: %v", records)
		}
		p.kill9()
		p.awaitNothingLeft()
	})
	run("close with a running program", func(p *portable) {
		pids := p.startFamily("program", "close")
		p.step()
		if left := p.among(pids); len(left) > 0 {
			p.Errorf("left after Close: %v", left)
		}
		p.kill9()
	})
	run("the gate is invisible", func(p *portable) {
		for _, test := range []struct {
			args []string // the directory, the program and its arguments
			want string
		}{
			{[]string{"", "/usr/bin/env"}, `^a\.b=\x{FFFD}\n` + envRun + `=\S+\n$`},
			{[]string{"/usr", "/bin/sh", "-c", `pwd; test -e /dev/fd/4 || printf %s "$0" | od -An -tx1`, "\xff"}, "^/usr\n ff\n$"},
			{[]string{"", "/no/such"}, "^fork/exec /no/such: no such file"},
			{[]string{"", "/usr"}, "^fork/exec /usr: permission denied"},
			{[]string{"/no/such", "/bin/sh"}, "^chdir /no/such: no such file"},
		} {
			out, err := p.command(append([]string{"run"}, test.args...)...).Output()
			if err != nil || !regexp.MustCompile(test.want).Match(out) {
				p.Errorf("%q: %v\n%s", test.args, err, out)
			}
		}
		p.awaitNothingLeft()
	})
}
