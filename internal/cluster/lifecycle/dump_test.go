package lifecycle_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
)

// A lingeringNode prints something when it gets a signal, and never exits.
type lingeringNode struct {
	engine.Node
	conn        *wire.Conn
	log, prints string
}

func (n *lingeringNode) PID() int               { return os.Getpid() }
func (n *lingeringNode) Conn() *wire.Conn       { return n.conn }
func (n *lingeringNode) Done() <-chan struct{}  { return nil }
func (n *lingeringNode) LogFile() string        { return n.log }
func (n *lingeringNode) Interrupt(string) error { return os.WriteFile(n.log, []byte(n.prints), 0o600) }

func TestStacksBeforeExit(t *testing.T) {
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	stream, _ := net.Pipe()
	defer stream.Close()
	const stacks = "SIGQUIT: quit\n\ngoroutine 1 [running]:\n"
	for prints, want := range map[string]string{stacks: stacks, "ignoring the signal\n": ""} {
		n := &lingeringNode{conn: wire.New(stream, nil), log: filepath.Join(t.TempDir(), "log"), prints: prints}
		d := control.Inspect(expired, "node-1", &supervisor.Process{Node: n}, time.Millisecond)
		if d.Stacks != want || strings.Contains(d.Silent, "got its stacks") != (want != "") {
			t.Errorf("after %q, the node %s; stacks %q, want %q", prints, d.Silent, d.Stacks, want)
		}
	}
}
