package manager

import (
	"context"
	"fmt"
	"io/fs"
	"strings"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// access executes an operation where the node runs. name begins its error.
func (n *Node) access(ctx context.Context, name string, op lease.Op) (lease.Reply, error) {
	if err := n.lease.usable(name); err != nil {
		return lease.Reply{}, err
	}
	op.Node = n.place
	r, err := n.lease.held.Do(ctx, op)
	if err == nil && r.Output.Exit != (diagnostics.Exit{}) {
		err = &exitError{r.Output.Exit}
	}
	switch {
	case err == nil:
		return r, nil
	case n.lease.Ended():
		err = n.lease.endedError()
	case ctx.Err() != nil:
		err = ctx.Err()
	}
	return r, fmt.Errorf("%s: %w", name, err)
}

// Exec runs a command where the node runs, and returns its standard output. See dist.Node.Exec.
func (n *Node) Exec(ctx context.Context, argv []string) ([]byte, error) {
	inputs.Touch(inputs.Unknown) // the command may read anything
	r, err := n.access(ctx, fmt.Sprintf("exec `%s` on %s", diagnostics.CommandLine(argv), n.Name()), lease.Op{Kind: lease.Exec, Argv: argv})
	out := r.Output
	if err != nil && len(out.Stderr) > 0 {
		err = fmt.Errorf("%w\n\t%s", err, strings.Join(out.Stderr, "\n\t"))
	}
	return out.Stdout, err
}

// An exitError says that a command has failed.
type exitError struct{ exit diagnostics.Exit }

func (e *exitError) Error() string { return e.exit.String() }

// ExitCode returns the exit status, or -1 if a signal ended the command, as exec.ExitError does.
func (e *exitError) ExitCode() int { return e.exit.Code }

// ReadFile returns the contents of one of the node's files. See dist.Node.ReadFile.
func (n *Node) ReadFile(ctx context.Context, name string) (data []byte, err error) {
	r, err := n.access(ctx, fmt.Sprintf("read %q of %s", name, n.Name()), lease.Op{Kind: lease.ReadFile, Name: name})
	return r.Data, err
}

// WriteFile creates or replaces one of the node's files. See dist.Node.WriteFile.
func (n *Node) WriteFile(ctx context.Context, name string, data []byte, perm fs.FileMode) error {
	op := fmt.Sprintf("write %q of %s", name, n.Name())
	if len(data) > nodefiles.MaxSize {
		return fmt.Errorf("%s: the data are %w: use copy in distributed.toml", op, nodefiles.ErrTooLarge)
	}
	_, err := n.access(ctx, op, lease.Op{Kind: lease.WriteFile, Name: name, Data: data, Perm: perm})
	return err
}
