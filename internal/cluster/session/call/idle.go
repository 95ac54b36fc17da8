package call

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/runtime/manager"
)

// idleTimeout is how long a failed test waits for the nodes to report which ports they listen on. Paused nodes do not answer.
const idleTimeout = 500 * time.Millisecond

// Idle explains the "connection refused" of a failed test. It returns a note for each node of the test
// binary that listens on none of its ports, if it has been restarted, or the test has quoted its address.
func Idle(ctx context.Context, nodes []*manager.Node, said []events.Event) []string {
	ctx, cancel := context.WithTimeout(unattended.With(ctx, func(error) {}), idleTimeout) // an unattended call leaves a crash to be reported later
	defer cancel()
	notes := make([]string, len(nodes))
	each(nodes, func(i int, n *manager.Node) error {
		ports := n.Ports()
		if n.Program() != "" || len(ports) == 0 || !n.Running() {
			return nil
		}
		body, _ := n.Call(ctx, "ask "+n.Name()+" for its ports", nodeproto.MethodStatus, nil)
		status, err := wire.Unmarshal[nodeproto.Status](body)
		if err != nil || status.Serves || len(status.Unbound) < len(ports) {
			return nil
		}
		why := "no server was started, or it has ended with the context of the call that started it"
		if status.Restarted {
			why = "it was restarted, and a server started by a call does not survive a restart"
		}
		dialed := func(e events.Event) bool {
			return !strings.Contains(e.Text, ": bind: ") && slices.ContainsFunc(ports, func(p string) bool { return strings.Contains(e.Text, n.Addr(p)) })
		}
		if status.Restarted || slices.ContainsFunc(said, dialed) {
			notes[i] = fmt.Sprintf("%s serves nothing on port %s: %s: start it with Serve", n.Name(), strings.Join(ports, ", "), why)
		}
		return nil
	})
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}
