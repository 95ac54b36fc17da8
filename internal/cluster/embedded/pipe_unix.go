//go:build unix

package embedded

import (
	"errors"
	"net"

	"github.com/distkit/dist/internal/cluster/engine/process"
)

// pipe returns the ends of a stream that can be polled in standby, and what closes the node's.
func pipe() (ours, theirs net.Conn, hangUp func() error, _ error) {
	a, b, err := process.Socketpair()
	if err != nil {
		return nil, nil, nil, err
	}
	defer a.Close() // FileConn duplicates the descriptor
	defer b.Close()
	if ours, err = net.FileConn(a); err != nil {
		return nil, nil, nil, err
	}
	if theirs, err = net.FileConn(b); err != nil {
		return nil, nil, nil, errors.Join(err, ours.Close())
	}
	return ours, theirs, theirs.Close, nil
}
