package call

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/sys/simulated"
)

// Remedies explains how the nodes' addresses, directories or disks may have failed a test. It reads the test's messages and the
// end of each node's log.
func Remedies(h *tenant.Tenant, said []events.Event) []string {
	var lines []string
	for _, e := range said {
		lines = slices.AppendSeq(lines, strings.Lines(e.Text))
	}
	for _, n := range h.Nodes {
		lines = append(lines, engine.Tail(n.Log(), 200)...)
	}
	return append(crashlog.Remedies(lines), hiddenSockets(h, lines)...)
}

// hiddenSockets explains the sockets that the nodes' disks hide. Many servers have a socket that no test uses. So once a fault
// may be the cause of the failure, a socket counts only if a line says that it has refused a connection.
func hiddenSockets(h *tenant.Tenant, lines []string) (remedies []string) {
	if !h.Request.Disks || simulated.On {
		return nil
	}
	hadFaults := len(h.Faults().Applied()) > 0
	for _, n := range h.Nodes {
		for _, socket := range volume.HiddenSockets(n.DirName()) {
			isRefusal := func(line string) bool {
				return strings.Contains(line, socket) && strings.Contains(strings.ToLower(line), "refused")
			}
			if !hadFaults || slices.ContainsFunc(lines, isRefusal) {
				remedies = append(remedies, volume.ExplainHidden(n.Name(), socket))
			}
		}
	}
	return remedies
}
