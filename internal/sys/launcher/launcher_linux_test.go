package launcher

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/passfd"
)

var echo = Role{Env: "DIST_TEST_ECHO", Purpose: "to echo"}

func init() {
	echo.Serve(func(socket int) {
		for {
			var request string
			if _, err := passfd.Receive(socket, &request); err != nil || request == "quit" {
				fmt.Fprintln(os.Stderr, "quitting")
				unix.Exit(1)
			}
			passfd.Send(socket, request)
		}
	})
}

func startEcho(t *testing.T) *Server {
	t.Helper()
	s, err := echo.Start("echo", Namespaces{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	var reply string
	if _, err := s.Call("hello", &reply); err != nil || reply != "hello" {
		t.Fatalf("Call = %q, %v; want hello", reply, err)
	}
	return s
}

func TestServerExits(t *testing.T) {
	s := startEcho(t)
	if _, err := s.Call("quit", new(string)); !errors.Is(err, io.EOF) || s.Stderr() != "quitting" {
		t.Errorf("error %v, stderr %q; want EOF and the server's output", err, s.Stderr())
	}
}

func TestLifelineKillsStoppedServer(t *testing.T) {
	s := startEcho(t)
	if err := unix.Kill(s.PID(), unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	s.lifeline.Close()
	s.cmd.Wait()
	if got := s.cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != unix.SIGKILL {
		t.Errorf("server exited with %v, want SIGKILL", s.cmd.ProcessState)
	}
}

func TestInheritedRoleRunsNoTests(t *testing.T) {
	cmd := exec.Command(Self, "-test.run=^$")
	parent, child, err := echo.Prepare(cmd, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(parent)
	defer child.Close()
	cmd.ExtraFiles = nil
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != ExitLost || !strings.Contains(string(out), "started to echo") {
		t.Errorf("%v: %s; want exit code %d and the role's purpose", err, out, ExitLost)
	}
}
