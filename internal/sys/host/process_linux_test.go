package host

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/procfs"
)

func TestStat(t *testing.T) {
	s, ok := Stat(os.Getpid())
	if !ok || s.PPID != os.Getppid() || s.PGRP != syscall.Getpgrp() || s.Threads < 2 || s.Zombie() || s.Exiting || s.Start <= 0 {
		t.Errorf("of this process: %+v, %v", s, ok)
	}
	if pids, err := PIDs(); err != nil || !slices.Contains(pids, os.Getpid()) {
		t.Errorf("this process is not among those that may be seen, %v: %v", pids, err)
	}

	cmd := exec.Command("sh", "-c", "exit 3")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	pid := cmd.Process.Pid
	for { // until it can be reaped, which is not done
		if err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil); err != unix.EINTR {
			break
		}
	}
	if s, ok := Stat(pid); !ok || !s.Zombie() || !s.Exiting || s.PPID != os.Getpid() || s.Exit != 3<<8 {
		t.Errorf("of a zombie: %+v, %v", s, ok)
	}
	cmd.Wait()
	if s, ok := Stat(pid); ok {
		t.Errorf("of a process that is gone: %+v", s)
	}
}

// TestRelatives looks at this process from its child, and at the child from here.
func TestRelatives(t *testing.T) {
	if above := Ancestors(); os.Getppid() > 1 && (above[0] != os.Getppid() || slices.Contains(above, 1)) {
		t.Errorf("above this process, whose parent is %d, are %d", os.Getppid(), above)
	}
	args := []string{"sh", "-c", "echo; read -r _; :", "", "a b"}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = []string{"FIRST=1", "EMPTY=", "TEXT=a=b c"}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := stdout.Read(make([]byte, 1)); err != nil { // it is up
		t.Fatal(err)
	}
	pid := cmd.Process.Pid
	if pids := Children(os.Getpid()); !slices.Contains(pids, pid) {
		t.Errorf("process %d is not among the children, %d", pid, pids)
	}
	if got := Arguments(pid); !slices.Equal(got, args) {
		t.Errorf("its arguments are %q, want %q", got, args)
	}
	for name, want := range map[string]string{"FIRST": "1", "EMPTY": "", "TEXT": "a=b c"} {
		if value, ok := Variable(pid, name); !ok || value != want {
			t.Errorf("its %s is %q, %v", name, value, ok)
		}
	}
	if value, ok := Variable(pid, "TEX"); ok {
		t.Errorf("it has a variable that was not set: %q", value)
	}
	stdin.Close()
	cmd.Wait()
	if args, pids := Arguments(pid), Children(pid); args != nil || pids != nil {
		t.Errorf("a process that is gone has the arguments %q and the children %d", args, pids)
	}
}

const line = "7 (a) (b c) S 1 2 3 0 -1 4194560 1 2 3 4 150 50 0 0 20 0 12 0 360000 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 768\n"

func TestParseStat(t *testing.T) {
	want := Process{Comm: "a) (b c", State: "S", PPID: 1, PGRP: 2, CPU: 2 * time.Second, Threads: 12, Start: time.Hour, Exit: 768}
	if s, ok := procfs.ParseStat(line); !ok || s != want {
		t.Errorf("%+v, %v; want %+v", s, ok, want)
	}
	want = Process{Comm: "a", State: "Z", PPID: 1, PGRP: 2}
	if s, ok := procfs.ParseStat("7 (a) Z 1 2"); !ok || s != want {
		t.Errorf("of an older kernel: %+v, %v; want %+v", s, ok, want)
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add(line)
	f.Add("7 )( S 1 2")
	f.Add("7 (a) S 1")
	f.Fuzz(func(t *testing.T, line string) {
		if s, ok := procfs.ParseStat(line); ok && (s.State == "" || strings.ContainsAny(s.State, " \t\n")) {
			t.Errorf("%q: %+v", line, s)
		}
	})
}
