package external

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A connection is the connection to one engine program.
type connection struct {
	conn   *wire.Conn
	exited chan struct{} // closed when the program is gone
	say    func(Saying)

	log string // the file with the program's standard error

	mu        sync.Mutex
	processes map[uint64]*node
	lost      error // set when the program is gone
	streams   map[uint64]chan net.Conn
}

// stream returns the channel on which the stream with a number arrives.
func (c *connection) stream(number uint64) chan net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[number]
	if s == nil {
		s = make(chan net.Conn, 1)
		c.streams[number] = s
	}
	return s
}

// passed returns the stream with a number, which the program passes before it answers with that number.
func (c *connection) passed(op string, number uint64) (net.Conn, error) {
	select {
	case s := <-c.stream(number):
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.streams, number)
		return s, nil
	case <-c.conn.Done():
		return nil, failed(op, &Problem{Code: diagnostics.EngineGone, Text: "the engine's program has ended"})
	}
}

// process returns a process by its number, and creates the entry if necessary: the program may report on a process before it has
// answered the request that started it.
func (c *connection) process(id uint64) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.processes[id]
	if n == nil {
		n = &node{conn: c, id: id, done: make(chan struct{})}
		c.processes[id] = n
		if c.lost != nil {
			n.lose(c.lost)
		}
	}
	return n
}

func (c *connection) handle(_ context.Context, method string, body []byte) ([]byte, error) {
	switch method {
	case methodSay:
		s, err := wire.Unmarshal[Saying](body)
		if err == nil {
			c.say(s)
		}
		return nil, err
	case methodEnded:
		e, err := wire.Unmarshal[Ending](body)
		if err == nil {
			n := c.process(e.Process)
			c.mu.Lock()
			defer c.mu.Unlock()
			n.end(e.Exit)
		}
		return nil, err
	}
	return nil, fmt.Errorf("the test process does not support the request %q", method)
}

// lose marks the remaining processes as killed: the program is gone, and their containers are removed.
func (c *connection) lose() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lost = fmt.Errorf("the engine's program has ended, and its containers are removed: %w", c.conn.Err())
	for _, n := range c.processes {
		n.lose(c.lost)
	}
}

// end records how a process has exited, if that is not known yet. The connection's mu is held.
func (n *node) end(exit diagnostics.Exit) {
	if engine.Alive(n) {
		n.exit = exit
		n.logOverLimit()
		close(n.done)
	}
}

func (n *node) lose(why error) {
	if !engine.Alive(n) {
		return
	}
	n.appendLog("dist: " + why.Error())
	n.end(diagnostics.Exit{Code: -1, Signal: "killed"})
}

// started records what Run knows of the process, which may have exited already. The connection's mu is held.
func (n *node) started(c Command, pid int, logFrom int64) {
	n.pid, n.log, n.logFrom = pid, c.Log, logFrom
	n.limited = c.Memory > 0 && !c.Beside
	n.logOverLimit()
}

// logOverLimit adds a line to the log if the container has run out of its own memory. An engine reports the same exit when the
// machine has run out of memory.
func (n *node) logOverLimit() {
	if n.limited && n.exit.Cause == diagnostics.CauseOOM {
		n.appendLog("\n" + blame.OverLimit) // the kill may have cut a line short
	}
}

// appendLog adds a line to the node's log, if it has one.
func (n *node) appendLog(line string) {
	if f, err := os.OpenFile(n.log, os.O_APPEND|os.O_WRONLY, 0); err == nil {
		fmt.Fprintln(f, line)
		f.Close()
	}
}
