package external

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestSilent covers an engine program that neither answers nor exits.
func TestSilent(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "silent")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nread -r _ <\"$0.end\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(program+".end", 0o600); err != nil {
		t.Fatal(err)
	}
	// The program exits when a writer has come and gone. It may not have opened the FIFO yet.
	defer func() {
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			if end, err := os.OpenFile(program+".end", os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil {
				end.Close()
				return
			}
		}
		t.Error("the program never opened its FIFO")
	}()
	t.Setenv("DIST_ENGINE_DOCKER", program)
	e := New("docker", func() (string, error) { return dir, nil })
	e.answer = time.Millisecond
	defer e.Close()
	if _, err := e.Image(t.Context(), "x:1", nil); err == nil || !strings.Contains(err.Error(), "the program has not answered") {
		t.Error(err)
	}
}

// TestLostAndEnded delivers a container's exit after the engine program that sent it is known to be gone. The late
// message is not an error, and the container still counts as killed.
func TestLostAndEnded(t *testing.T) {
	us, them := net.Pipe()
	defer them.Close()
	c := &connection{conn: wire.New(us, nil), processes: make(map[uint64]*node)}
	c.conn.Close()
	n := c.process(1)
	c.lose()
	body, err := wire.Marshal(Ending{1, diagnostics.Exit{Code: 3}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.handle(t.Context(), methodEnded, body); err != nil {
		t.Error(err)
	}
	if n.Exit().Signal != "killed" {
		t.Errorf("it has ended with %v", n.Exit())
	}
}

func TestOwnMemoryLimit(t *testing.T) {
	exit := diagnostics.Exit{Code: -1, Signal: "killed", Cause: diagnostics.CauseOOM}
	for memory, want := range map[int64]blame.Blame{0: blame.None, 16 << 20: blame.Exit} {
		for _, beforeRunReturns := range []bool{false, true} {
			c := Command{Log: filepath.Join(t.TempDir(), "log"), Memory: memory}
			if err := os.WriteFile(c.Log, []byte("half a li"), 0o600); err != nil {
				t.Fatal(err)
			}
			n := &node{done: make(chan struct{})}
			if beforeRunReturns {
				n.end(exit)
			}
			n.started(c, 0, 0)
			n.end(exit)
			d := diagnostics.Diagnose(diagnostics.Failure{Exit: &exit, Log: engine.LogTail(n)})
			if got := blame.Of(d); got != want {
				t.Errorf("memory %d, early exit %t: the blame is %q, want %q", memory, beforeRunReturns, got, want)
			}
		}
	}
}
