//go:build !unix

package embedded

import "net"

// pipe returns the ends of a stream, and what closes the node's. Each end needs a goroutine, even in standby.
func pipe() (ours, theirs net.Conn, hangUp func() error, _ error) {
	ours, theirs = net.Pipe()
	return ours, lingering{theirs}, theirs.Close, nil
}

// lingering leaves it to the node's exit to close a pipe. That has no buffer, so the last answer could be lost.
type lingering struct{ net.Conn }

func (lingering) Close() error { return nil }
