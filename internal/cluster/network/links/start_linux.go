package links

import (
	"fmt"
	"maps"

	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/sys/sockets"
)

// Prepare readies the links for a new process of a node, whose previous one must have exited.
//
// The result calls start, which forks the process. A process that is started in this way is
// traced where the system allows it, so that Set also reports brief connections and single
// datagrams that bypass a fault.
func (n *Network) Prepare(node int) (launch func(start func())) {
	n.releaseOrphans(node)
	return n.Tracer(node).Launch
}

// Tracer returns the tracer that the result of [Network.Prepare] uses. It is for dist's own use.
func (n *Network) Tracer(node int) *nettrace.Tracer {
	return &nettrace.Tracer{
		Observe: func(c nettrace.Call) { n.observe(node, c) },
		Refuses: func(c nettrace.Call) bool { return n.refuses(node, c) },
		Failed:  func(err error) { n.fail(fmt.Sprintf("trace the connections of node-%d", node+1), err) },
		Done:    n.done,
	}
}

// releaseOrphans removes the sockets that a dead process has left behind a cut, if they keep the next process from binding its
// address: that is so for programs without SO_REUSEADDR. A closed socket answers data with a reset and disappears. What it had
// sent can still be read.
func (n *Network) releaseOrphans(node int) {
	n.mu.Lock()
	links := maps.Clone(n.links)
	n.mu.Unlock()
	for l := range links {
		l.mu.Lock()
		server := l.server
		l.mu.Unlock()
		if l.to != node || server == nil {
			continue
		}
		listen := addrPort(server.RemoteAddr())
		s, _ := n.finder.diag.Lookup(uint8(tcp), listen, addrPort(server.LocalAddr()))
		if s.State&sockets.FinWait != 0 && s.Inode == 0 && sockets.InUse(listen, true) {
			server.Write([]byte{0})
		}
	}
}
