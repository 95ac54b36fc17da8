//go:build systems

package chain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
)

// TestInvariants is TestSearch with observations.
//
//dist:nodes=1 group=coordinator ports=http,peer simulate
//dist:nodes=3 group=replica ports=http,peer
func TestInvariants(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, observe) })
}

// A view has the fields of the coordinator's Config, or else of a replica's Status.
type view struct {
	Epoch           int
	Chain           []int
	Last, Committed int
}

// observe checks the members of the chain, and names the messages between servers.
func observe(c *dist.Cluster) {
	coordinator, replicas := c.Group("coordinator").Node(0), c.Group("replica")
	views := dist.Observe(c, "chain", func(ctx context.Context, n *dist.Node) (view, error) {
		path := "/status"
		if n == coordinator {
			path = "/config"
		}
		return server.Call[view](ctx, web, n.Addr("http"), path, server.None{})
	})
	committed := 0 // in earlier rounds, because the answers of one are not of one instant
	views.Always("each member has all committed entries", func(seen map[*dist.Node]view) error {
		config := seen[coordinator]
		for _, id := range config.Chain {
			if v, ok := seen[replicas.Node(id)]; ok && v.Epoch == config.Epoch && v.Last < committed {
				return fmt.Errorf("%s has %d entries, but %d are committed", replicas.Node(id).Name(), v.Last, committed)
			}
		}
		for _, v := range seen {
			committed = max(committed, v.Committed)
		}
		return nil
	})
	views.Converges("the chain has the replicas that reach the coordinator", 3*joinTimeout, func(seen map[*dist.Node]view) error {
		var reached []int
		for id, n := range replicas.Nodes() {
			if _, ok := seen[n]; ok {
				reached = append(reached, id)
			}
		}
		members := slices.Sorted(slices.Values(seen[coordinator].Chain)) // empty on a side without the coordinator
		hasData := func(id int) bool { return slices.Contains(members, id) }
		if slices.ContainsFunc(reached, hasData) && !slices.Equal(members, reached) {
			return fmt.Errorf("the members are %v, and not %v", members, reached)
		}
		return nil
	})
	c.NameMessages(nameMessage)
}

// nameMessage returns the type and the other fields of a message between servers.
func nameMessage(data []byte) string {
	fields, ok := strings.CutPrefix(string(data), `{"type":`)
	if !ok {
		return ""
	}
	return strings.NewReplacer(`":`, "=", `,"`, " ", `"`, "", "}\n", "").Replace(fields)
}
