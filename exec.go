package dist

import (
	"context"
	"io/fs"
)

// Exec runs a command where the node runs (in its container, in its pod or on this machine) and
// returns its standard output, even if it fails.
//
//	out, err := db.Exec(ctx, "psql", "-At", "-c", "select count(*) from users")
//
// The command runs in the node's directory, with its environment, user and network, and with empty
// standard input. Arguments are passed as is, without shell or template expansion. The node may be
// down. For a late node that has never run, "files", "copy" and "init" are applied first. Kill,
// Pause and disk faults do not affect the command.
//
// If the command exits with a nonzero status, the error includes the command, the status and the
// last lines of standard error. Use errors.As to get the status:
//
//	var exit interface{ ExitCode() int } // -1: killed by a signal
//	if errors.As(err, &exit) { ... }
//
// The command is killed when ctx is done, the test ends, or its output exceeds 256 MiB.
//
// Errors from Exec, [Node.ReadFile] and [Node.WriteFile] do not fail the test. On an attached
// cluster, all three always return an error.
func (n *Node) Exec(ctx context.Context, name string, args ...string) ([]byte, error) {
	defer working(n)()
	return n.reached().Exec(ctx, append([]string{name}, args...))
}

// ReadFile returns the contents of a regular file on the node, up to 256 MiB. The name is relative
// to the node's directory; in a container it may be absolute. If the file does not exist, the error
// wraps [fs.ErrNotExist]. As with [Node.Exec], the node may be down or late.
func (n *Node) ReadFile(ctx context.Context, name string) ([]byte, error) {
	return n.node.ReadFile(ctx, name)
}

// WriteFile writes up to 256 MiB to a file on the node, with exactly the permissions perm. It
// creates missing parent directories, and the program's user owns everything it creates. Names are
// as for [Node.ReadFile]. As with [Node.Exec], the node may be down or late.
//
// An existing file is replaced, so a process that has it open still sees the old contents.
func (n *Node) WriteFile(ctx context.Context, name string, data []byte, perm fs.FileMode) error {
	return n.node.WriteFile(ctx, name, data, perm)
}
