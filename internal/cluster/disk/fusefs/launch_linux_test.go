package fusefs

import (
	"os/exec"
	"syscall"
	"testing"
)

// A process that is killed before it has mounted its disk is reported like any other exit.
func TestKilledBeforeTheMount(t *testing.T) {
	cmd := exec.Command("true")
	cmd.SysProcAttr = new(syscall.SysProcAttr)
	s, err := newBench(t).Prepare(cmd)
	if err != nil {
		t.Fatal(err)
	}
	cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", "kill -KILL $$"} // in place of the launcher
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if err := s.Run(); err != nil {
		t.Errorf("the disk is blamed: %v", err)
	}
	if cmd.Wait(); cmd.ProcessState.String() != "signal: killed" {
		t.Errorf("it has ended by %v", cmd.ProcessState)
	}
}
