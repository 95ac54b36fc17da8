package dist

import (
	"context"
	"fmt"

	"github.com/distkit/dist/internal/cluster/session/inmemory"
	"github.com/distkit/dist/internal/sys/simulated"
)

// Send is how a transport in memory sends a request from one [Embedded] node to another, so that faults reach it:
//
//	reply, err := dist.Send(ctx, from, to, "AppendEntries", func(ctx context.Context) (Reply, error) {
//		if peer := servers.On(to); peer != nil { // it may still be starting
//			return peer.Handle(m)
//		}
//		return Reply{}, syscall.ECONNREFUSED
//	})
//
// handle runs on a goroutine of the receiving node, and Send returns its results. The request crosses the link between the
// nodes, and the reply the link back. Both take time, wait and fail as over TCP, so give ctx a deadline. If Send fails
// because of the network or because a node is down, handle may have run, or may still run. The context of handle ends once
// the receiver learns that the sender has given up.
//
// name is the kind of request. The report shows it, and a search may delay or lose the requests and the replies of each name.
//
// Outside a simulation there are no faults, and Send only calls handle.
func Send[R any](ctx context.Context, from, to *Node, name string, handle func(context.Context) (R, error)) (R, error) {
	var none R
	for _, n := range []*Node{from, to} {
		if err := n.checkEmbedded("Send"); err != nil {
			return none, err
		}
	}
	if !simulated.On {
		return handle(ctx)
	}
	var reply R
	var replyErr error
	if err := inmemory.Send(ctx, from.node, to.node, name, func(ctx context.Context) { reply, replyErr = handle(ctx) }); err != nil {
		return none, fmt.Errorf("send %s from %s to %s: %w", name, from.node.Name(), to.node.Name(), err)
	}
	return reply, replyErr
}
