// Package embedded runs embedded nodes on real Go. They answer calls as in a simulation, but nothing sets their goroutines apart from
// those of the test, so no fault can reach them. Between calls they have no goroutine of their own.
package embedded

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Engine starts nodes in this process, and leaves their files to another engine.
type Engine struct{ engine.Engine }

// Start implements [engine.Engine].
func (e Engine) Start(_ context.Context, spec engine.Spec) (engine.Node, error) {
	log, err := e.openLog(spec.Log)
	if err != nil {
		return nil, fmt.Errorf("open the log of an embedded node: %w", err)
	}
	ours, theirs, hangUp, err := pipe()
	if err != nil {
		log.Close()
		return nil, fmt.Errorf("connect to an embedded node: %w", err)
	}
	n := &incarnation{conn: wire.New(ours, spec.Handler), hangUp: hangUp, log: log, logFrom: engine.LogSize(log.Name()), done: make(chan struct{})}
	embedding := &node.Embedding{Log: log, Exit: func(status int) {
		hangUp()
		<-n.conn.Done() // the test reads the node's last replies first
		n.end(diagnostics.Exit{Code: status})
		runtime.Goexit()
	}}
	embedding.Start(theirs)
	n.conn.Start()
	if spec.Spawned != nil {
		spec.Spawned(n)
	}
	return n, nil
}

// openLog opens a file for appending, or creates one if the name is "".
func (e Engine) openLog(name string) (*os.File, error) {
	if name != "" {
		return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	}
	root, err := e.Root()
	if err != nil {
		return nil, err
	}
	return os.CreateTemp(root, "embedded-*.log")
}

// An incarnation is one run of a node. It implements [engine.Node].
type incarnation struct {
	conn    *wire.Conn
	hangUp  func() error // closes the node's end of conn
	log     *os.File
	logFrom int64

	ending sync.Once
	exit   diagnostics.Exit
	done   chan struct{}
}

func (n *incarnation) PID() int               { return 0 }
func (n *incarnation) Conn() *wire.Conn       { return n.conn }
func (n *incarnation) LogFile() string        { return n.log.Name() }
func (n *incarnation) LogFrom() int64         { return n.logFrom }
func (n *incarnation) Done() <-chan struct{}  { return n.done }
func (n *incarnation) Exit() diagnostics.Exit { return n.exit }
func (n *incarnation) Pause() error           { return errors.ErrUnsupported }
func (n *incarnation) Resume() error          { return nil }
func (n *incarnation) Interrupt(string) error { return errors.ErrUnsupported }

// Kill only ends the node's calls. The goroutines of its server run on.
func (n *incarnation) Kill() error {
	n.end(diagnostics.Exit{Code: -1, Signal: "killed"})
	return nil
}

func (n *incarnation) end(exit diagnostics.Exit) {
	n.ending.Do(func() {
		n.exit = exit
		n.log.Close()
		n.conn.Close()
		n.hangUp()
		close(n.done)
	})
}
