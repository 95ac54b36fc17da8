package sim

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/trial"
)

const (
	debugInstructions = `the trial with the fingerprint %s is stopped under Delve. Attach an editor, or connect, set breakpoints, and continue:

    dlv connect %s`
	nodeInstructions = `

a breakpoint stops all nodes; to stop on one only: break FILE:LINE if runtime.simNode == "node-2"`
)

// Debug repeats a trial under Delve, and returns when the user has quit that. tell shows how to connect, and whether the run was the
// same. It fails if Delve is missing or cannot start, or when ctx ends.
func (s *Simulator) Debug(ctx context.Context, r trial.Result, tell func(string)) error {
	dlv, err := exec.LookPath("dlv")
	if err != nil {
		return errors.New("dlv is not in PATH: go install github.com/go-delve/delve/cmd/dlv@latest")
	}
	j, _, err := s.executeAtTurnover(ctx, s.newJob(*r.Repeat)) // for the date that it has had
	if err != nil {
		return err
	}
	b, err := s.binary(ctx)
	if err != nil {
		return err
	}
	root, err := s.pkg.tempRoot()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(root, "debug-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	// With files instead of pipes, Delve can restart the trial.
	input := filepath.Join(dir, "job")
	output := filepath.Join(dir, "report")
	j.Discard = true
	if err := os.WriteFile(input, b.input(j), 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, dlv, "exec", b.path, "--headless", "--api-version=2", "--listen="+cmp.Or(s.test.DebugAddr, "127.0.0.1:0"), "-r", "stdin:"+input, "-r", "stdout:"+output)
	cmd.Env = append(b.env(j), "XDG_CONFIG_HOME="+dir, "DIST_DEBUG=all") // see simIsDebugged in the runtime
	instructions := debugInstructions
	if s.pkg.UsesDist {
		instructions += nodeInstructions
	}
	err = serveDelve(cmd, func(addr string) { tell(fmt.Sprintf(instructions, r.Simulation.Fingerprint, addr)) })
	if ctx.Err() != nil {
		return fmt.Errorf("stay in Delve: %w: pass -timeout=0", context.Cause(ctx))
	}
	text, _ := os.ReadFile(output)
	if report, err := decodeReport(text); err == nil { // otherwise the user has quit early
		tell("under Delve, the trial had the fingerprint " + report.Facts.Fingerprint)
	}
	return err
}

// serveDelve runs a headless Delve, and calls listening with its address.
func serveDelve(cmd *exec.Cmd, listening func(addr string)) error {
	r, w := io.Pipe()
	defer r.Close()
	cmd.Stdout = w
	cmd.Stderr = w
	cmd.WaitDelay = time.Second
	go func() { w.CloseWithError(RunChild(cmd)) }()
	var said strings.Builder
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if _, addr, ok := strings.Cut(lines.Text(), "listening at: "); ok {
			listening(addr)
		} else {
			said.WriteString("\n" + lines.Text())
		}
	}
	if err := lines.Err(); err != nil {
		remedy := "allow ptrace, or update Delve"
		if strings.Contains(said.String(), "listen tcp") {
			remedy = "give -debug a free address of this machine"
		}
		return fmt.Errorf("dlv exec: %w: %s%s", err, remedy, &said)
	}
	return nil
}
