package procgroup

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

// startGroup starts a process group of a shell and its child. The shell exits when
// endLeader is called, the child with the test. alive reports whether the child still answers.
func startGroup(t *testing.T) (leader identity, endLeader func(), alive func() bool) {
	t.Helper()
	pipe := func() (r, w *os.File) {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close(); w.Close() })
		return r, w
	}
	questions, ask := pipe()
	answers, answer := pipe()
	cmd := exec.Command("sh", "-c", "cat <&3 >&4 & exec 4>&-; read _")
	cmd.ExtraFiles = []*os.File{questions, answer}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	answer.Close()
	endLeader = func() { stdin.Close(); cmd.Wait() }
	t.Cleanup(endLeader)
	lines := bufio.NewScanner(answers)
	alive = func() bool {
		ask.WriteString("\n")
		return lines.Scan()
	}
	if !alive() {
		t.Fatal("the child does not answer")
	}
	table, err := readTable()
	if err != nil {
		t.Fatal(err)
	}
	return table[slices.IndexFunc(table, func(p process) bool { return p.pid == cmd.Process.Pid })].identity, endLeader, alive
}

// A record with an earlier start time is what a dead run leaves when its id has been reused.
func TestKillRecorded(t *testing.T) {
	for _, test := range []struct {
		name       string
		earlier    time.Duration // how much earlier than the real leader the recorded leader has started
		silent     time.Duration // since the last heartbeat
		leaderless bool
		mode       os.FileMode
		killed     bool
	}{
		{name: "the node", silent: time.Hour, mode: 0o700, killed: true},
		{name: "the node without its leader", leaderless: true, mode: 0o700, killed: true},
		{name: "a reused process id", earlier: 10 * time.Millisecond, mode: 0o700},
		{name: "a reused group without its leader", earlier: 2 * time.Hour, silent: time.Hour, leaderless: true, mode: 0o700},
		{name: "records that others can write", mode: 0o777},
	} {
		t.Run(test.name, func(t *testing.T) {
			leader, endLeader, alive := startGroup(t)
			if test.leaderless {
				endLeader()
			}
			dir := filepath.Join(t.TempDir(), "groups")
			leader.start -= int64(test.earlier)
			createRecord(dir, leader)
			heard := time.Now().Add(-test.silent)
			os.Chtimes(dir, heard, heard)
			os.Chmod(dir, test.mode)
			if listed := Recorded(dir); (len(listed) > 0) != test.killed {
				t.Errorf("listed: %v", listed)
			}
			if err := KillRecorded(dir); err != nil {
				t.Error(err)
			}
			if killed := !alive(); killed != test.killed {
				t.Errorf("killed: %v, want %v", killed, test.killed)
			}
		})
	}
}

func TestParseIdentity(t *testing.T) {
	for _, s := range []string{"", "7", "0-5", "1-5", "-1-5", "7-5x", "+7-5", "99999999999999999999-5"} {
		if id, ok := parseIdentity(s); ok {
			t.Errorf("%q is taken for %v", s, id)
		}
	}
}
