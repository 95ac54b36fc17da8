package stores

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

const envVictim = "DIST_TEST_VICTIM"

// TestVictim has nodes that wait for their disks, and does not end by itself.
//
//dist:nodes=2
func TestVictim(t *testing.T) {
	if os.Getenv(envVictim) == "" {
		t.Skip("run by TestLeavesNothing")
	}
	c := require(t)
	for _, n := range c.Nodes() {
		if _, err := dist.Call(t.Context(), n, save, job{First: 1, Count: 3}); err != nil {
			t.Fatal(err)
		}
		if err := n.Disk().Slow(time.Hour); err != nil {
			t.Fatal(err)
		}
		go dist.Call(t.Context(), n, save, job{First: 4})
	}
	fmt.Printf("victim %s\n", filepath.Dir(c.Node(0).Dir()))
	select {}
}

// children returns the IDs of a process's children.
func children(t *testing.T, pid int) (all []int) {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, _ := os.ReadFile(file)
		for _, f := range strings.Fields(string(text)) {
			child, err := strconv.Atoi(f)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, child)
		}
	}
	return all
}

// Whether the test process or the servers of its disks are killed, no process and no file is left in the end.
func TestLeavesNothing(t *testing.T) {
	needDisks(t)
	if os.Getenv(envVictim) != "" {
		t.Skip("one is enough")
	}
	for _, first := range []string{"the test process", "the servers of disks"} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestVictim$")
		cmd.Env = append(os.Environ(), envVictim+"=yes", "GORACE=atexit_sleep_ms=0")
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		dir := ""
		for lines := bufio.NewScanner(out); dir == "" && lines.Scan(); {
			dir, _ = strings.CutPrefix(lines.Text(), "victim ")
			if !strings.HasPrefix(lines.Text(), "victim ") {
				dir = ""
			}
		}
		pids, servers := children(t, cmd.Process.Pid), 0
		for _, pid := range pids {
			args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			if !strings.Contains(string(args), "(dist: the disk of a node)") {
				continue
			}
			servers++
			if p, err := os.FindProcess(pid); err == nil && first == "the servers of disks" {
				p.Kill()
			}
		}
		if dir == "" || servers != 2 {
			t.Errorf("%d servers of disks, and the directory %q", servers, dir)
		}
		cmd.Process.Kill()
		cmd.Wait()
		for begin := time.Now(); ; time.Sleep(5 * time.Millisecond) {
			var left []string
			for _, pid := range pids {
				if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)); err == nil && !strings.Contains(string(stat), ") Z ") {
					left = append(left, string(stat))
				}
			}
			if _, err := os.Stat(dir); err == nil {
				left = append(left, dir)
			}
			if len(left) == 0 {
				break
			}
			if time.Since(begin) > 20*time.Second {
				t.Errorf("%s was killed first; 20 s later there is %q", first, left)
				break
			}
		}
	}
}

// TestKillWithoutDisk kills nodes that wait for disks whose servers do not answer at all.
//
//dist:nodes=2
func TestKillWithoutDisk(t *testing.T) {
	testenv.NeedExtended(t)
	_ = (*dist.Node).Disk // otherwise distgen would not see that the test needs a disk
	c, ctx := require(t), t.Context()
	for _, n := range c.Nodes() {
		if _, err := dist.Call(ctx, n, save, job{First: 1, Count: 3}); err != nil {
			t.Fatal(err)
		}
	}
	for _, pid := range children(t, os.Getpid()) {
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if strings.Contains(string(args), "(dist: the disk of a node)") {
			signal(t, "-STOP", pid)
			defer signal(t, "-CONT", pid)
		}
	}
	calls := make(chan error, c.Size())
	for _, n := range c.Nodes() {
		go func() {
			_, err := dist.Call(ctx, n, save, job{First: 4, Count: 5})
			calls <- err
		}()
		for begin := time.Now(); !waits(t, n.PID()) && time.Since(begin) < 5*time.Second; {
			time.Sleep(time.Millisecond)
		}
	}
	for _, n := range c.Nodes() {
		begin := time.Now()
		if err := n.Kill(); err != nil || time.Since(begin) > 10*time.Second {
			t.Errorf("%s was killed in %v: %v", n.Name(), time.Since(begin), err)
		}
		if err := <-calls; err == nil {
			t.Error("a call was answered without a disk")
		}
	}
}

// signal sends a signal with the kill command, because this file must also compile on Windows.
func signal(t *testing.T, which string, pid int) {
	t.Helper()
	if out, err := exec.Command("kill", which, strconv.Itoa(pid)).CombinedOutput(); err != nil {
		t.Errorf("kill %s %d: %v: %s", which, pid, err, out)
	}
}

// waits reports whether a thread of a process waits for a file system in user space.
func waits(t *testing.T, pid int) bool {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/wchan", pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if at, _ := os.ReadFile(file); strings.Contains(string(at), "fuse") || strings.Contains(string(at), "request_wait") {
			return true
		}
	}
	return false
}
