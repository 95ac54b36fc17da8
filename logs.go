package dist

import (
	"context"
	"fmt"
	"regexp"

	"github.com/distkit/dist/internal/logwatch"
)

// WaitLog is [Node.WaitLog] for any node of the cluster, and also returns the node that has
// printed the line. Nodes that are down are an error only if all are.
func (c *Cluster) WaitLog(ctx context.Context, pattern string) (*Node, string, error) {
	return watchLog(logwatch.Current, "any node", c.nodes, pattern).Next(ctx)
}

// WatchLog watches for lines that any node prints from now on, through restarts, and that match
// a regular expression. Start the watch before what causes the line, so that it cannot be missed:
//
//	elected := c.WatchLog("became leader")
//	leader.Kill()
//	leader, _, err = elected.Next(ctx)
//
// The output of a container or pod reaches its log a moment late, so there a line from just
// before the call may count.
func (c *Cluster) WatchLog(pattern string) *LogWatch {
	return watchLog(logwatch.FromNow, "any node", c.nodes, pattern)
}

// WatchLog is [Cluster.WatchLog] for one node.
func (n *Node) WatchLog(pattern string) *LogWatch {
	return watchLog(logwatch.FromNow, n.Name(), []*Node{n}, pattern)
}

// A LogWatch returns matching lines of logs, each once. It needs no closing, and is for one
// goroutine at a time.
type LogWatch struct {
	nodes []*Node
	watch *logwatch.Watch
	err   error
}

func watchLog(start func(string, *regexp.Regexp, ...logwatch.Source) *logwatch.Watch, of string, nodes []*Node, pattern string) *LogWatch {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return &LogWatch{err: fmt.Errorf("wait for a line of %s: %w", of, err)}
	}
	var sources []logwatch.Source
	for _, n := range nodes {
		sources = append(sources, n.log)
	}
	return &LogWatch{nodes: nodes, watch: start(of, re, sources...)}
}

// Next waits for the next matching line, and returns it with the node that has printed it. The
// lines of one node come in their order. The error is that of the pattern or of ctx, or a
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
