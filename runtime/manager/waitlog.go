package manager

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/distkit/dist/internal/cluster/engine/logwatch"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

// WaitLog returns the first matching line that the node's current process has printed, as soon as there is one. It returns a
// *dist.LostError if the process exits by itself without printing such a line.
func (n *Node) WaitLog(ctx context.Context, pattern *regexp.Regexp) (string, error) {
	_, line, err := logwatch.Current(n.Name(), pattern, logOf{n}).Next(ctx)
	return line, err
}

// logOf implements logwatch.Source.
type logOf struct{ *Node }

func (n logOf) File(op string) (string, error) {
	if n.lease.held.Attached {
		return "", fmt.Errorf("%s: the node belongs to the attached cluster %s, and dist does not have its log", op, n.lease.ID)
	}
	return n.Log(), n.lease.usable(op)
}

func (n logOf) Process() (running bool, from int64) {
	s := n.look()
	return s.Up, s.From
}

func (n logOf) Lost(ctx context.Context) error {
	errs, err := n.lease.held.Health(ctx, []int{n.place})
	if err != nil {
		return err
	}
	if _, lost := errors.AsType[*supervisor.LostError](errs[0]); !lost { // it is being restarted
		return nil
	}
	n.lease.recordError(n.Name(), errs[0])
	return errs[0]
}

// LogSource returns the node's log, for waiting for a line in it.
func (n *Node) LogSource() logwatch.Source { return logOf{n} }
