package links

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
)

var errHidden = fault.Ineffective(errors.New(`/proc hides its descriptors, as it does for a setuid or non-dumpable program: set faults = "namespaces" in [network]`))

// checkHidden makes the next Set fail if a socket that seems foreign may belong to a node whose descriptors cannot be read. No
// fault would ever apply to such a node's connections.
func (n *Network) checkHidden(p protocol, client, server netip.AddrPort) {
	containers := slices.Collect(maps.Values(n.hosts))
	for node, pid := range n.pids() {
		hidden := false
		if pid > 0 && !slices.Contains(containers, node) {
			procfs.AsOwner(pid, func() { hidden = procfs.Denied(pid) })
		}
		if !hidden {
			continue
		}
		inode := n.finder.socket(p, client, server)
		if inode != 0 && !hasVisibleOwner(inode) && n.finder.socket(p, client, server) == inode {
			n.fail(fmt.Sprintf("find the connections of node-%d", node+1), errHidden)
		}
		return
	}
}

func hasVisibleOwner(socket uint32) (found bool) {
	all, _ := host.PIDs()
	return slices.ContainsFunc(all, func(pid int) bool {
		new(survey).sockets(pid, func(inode uint32) { found = found || inode == socket })
		return found
	})
}
