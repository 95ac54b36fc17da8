//go:build unix

package proctree

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The test binary plays three processes: an owner that calls Run, its command, and the child of that. They share the standard output,
// so that ends only when all are gone.
const roleVariable = "PROCTREE_ROLE"

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "owner":
		ctx, stop := NotifyContext(context.Background())
		Run(ctx, inRole("command"))
		stop()
		fmt.Println("returned")
	case "command": // which dies of any signal, as the go command does of SIGTERM
		inRole("child").Run()
	case "child":
		beChild()
	default:
		os.Exit(m.Run())
	}
}

func inRole(role string) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stdout = append(os.Environ(), roleVariable+"="+role), os.Stdout
	return cmd
}

// beChild prints the signals that it gets. It exits some time after the first, unless it is stubborn.
func beChild() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	fmt.Println("ready")
	for giveUp := time.After(2 * Grace); ; {
		select {
		case sig := <-signals:
			<-time.After(2 * EchoTime) // the work of a cleanup
			if fmt.Println(sig); os.Getenv("STUBBORN") == "" {
				return
			}
		case <-giveUp:
			fmt.Println("survived")
			return
		}
	}
}

func TestDescendantsCleanUpAndDoNotStay(t *testing.T) {
	for name, test := range map[string]struct {
		signals  []os.Signal // each after a line of output
		stubborn string
		want     string
	}{
		"Ctrl-C":                   {[]os.Signal{os.Interrupt}, "", "ready interrupt returned"},
		"SIGTERM":                  {[]os.Signal{syscall.SIGTERM}, "", "ready terminated returned"},
		"kill -9":                  {[]os.Signal{os.Kill}, "", "ready interrupt"},
		"a second signal":          {[]os.Signal{os.Interrupt, syscall.SIGTERM}, "1", "ready interrupt terminated returned"},
		"kill -9 of what lives on": {[]os.Signal{os.Kill}, "1", "ready interrupt"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if signal.Ignored(os.Interrupt) {
				t.Skip("a shell has started the tests in the background, where they ignore SIGINT")
			}
			owner := inRole("owner")
			owner.Env, owner.Stdout = append(owner.Env, "STUBBORN="+test.stubborn), nil
			pipe, err := owner.StdoutPipe()
			if err == nil {
				err = owner.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			defer owner.Wait()
			lines, got := bufio.NewReader(pipe), ""
			for _, sig := range test.signals {
				line, _ := lines.ReadString('\n')
				got += line
				owner.Process.Signal(sig)
			}
			rest, _ := io.ReadAll(lines)
			if got = strings.Join(strings.Fields(got+string(rest)), " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestCommandThatExitsByItself(t *testing.T) {
	cmd := exec.Command("sh", "-c", "exit 3")
	if err := Run(t.Context(), cmd); err == nil || cmd.ProcessState.ExitCode() != 3 {
		t.Errorf("got %v, want the exit status 3", err)
	}
	if err := Run(t.Context(), exec.Command("/no/such/command")); !os.IsNotExist(err) {
		t.Errorf("got %v, want a missing file", err)
	}
}
