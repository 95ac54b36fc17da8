package dist

import (
	"context"
	"regexp"

	"github.com/distkit/dist/internal/cluster/engine/logwatch"
	"github.com/distkit/dist/internal/failure/misuse"
)

// WaitLog is like [Node.WaitLog], but waits for any node and also returns the one that printed the
// line. Exited nodes cause an error only if all are down.
func (c *Cluster) WaitLog(ctx context.Context, pattern string) (*Node, string, error) {
	return watchLog(logwatch.Current, "any node", c.nodes, pattern).Next(ctx)
}

// WatchLog watches all nodes, across restarts, for new log lines that match a regular expression.
// Call it before the action that causes the line, so that the line cannot be missed:
//
//	elected := c.WatchLog("became leader")
//	leader.Kill()
//	leader, _, err = elected.Next(ctx)
//
// Output from a container or pod reaches its log with a short delay, so a line printed just before
// the call may match.
func (c *Cluster) WatchLog(pattern string) *LogWatch {
	return watchLog(logwatch.FromNow, "any node", c.nodes, pattern)
}

// WatchLog watches the log of one node, as [Cluster.WatchLog] does for all.
func (n *Node) WatchLog(pattern string) *LogWatch {
	return watchLog(logwatch.FromNow, n.Name(), []*Node{n}, pattern)
}

// A LogWatch returns each matching log line once. It need not be closed, and is not safe for
// concurrent use.
type LogWatch struct {
	nodes []*Node
	watch *logwatch.Watch
	err   error
}

func watchLog(start func(string, *regexp.Regexp, ...logwatch.Source) *logwatch.Watch, of string, nodes []*Node, pattern string) *LogWatch {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return &LogWatch{err: misuse.Errorf("wait for a line of %s: %w", of, err)}
	}
	var sources []logwatch.Source
	for _, n := range nodes {
		sources = append(sources, n.log)
	}
	return &LogWatch{nodes: nodes, watch: start(of, re, sources...)}
}

// Next waits for the next matching line, and returns it with the node that printed it. Each node's
// lines are returned in order. Next fails if the pattern is invalid or ctx is done, and with a
// *LostError if all watched nodes are down.
func (w *LogWatch) Next(ctx context.Context) (*Node, string, error) {
	if w.err != nil {
		return nil, "", w.err
	}
	i, line, err := w.watch.Next(ctx)
	if err != nil {
		return nil, "", err
	}
	return w.nodes[i], line, nil
}
