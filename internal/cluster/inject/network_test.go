package inject

import (
	"errors"
	"fmt"
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
)

// TestWithNames checks that errors of the network, which numbers its nodes, show the nodes' names.
func TestWithNames(t *testing.T) {
	info := lease.Info{Nodes: []lease.NodeInfo{{Name: "a-1"}, {Name: "b-1"}, {Name: "b-2"}}}
	l := &links{lease: Lease{Lease: &lease.Lease{Info: info}}}
	err := l.lease.withNames(fmt.Errorf("node-1 reaches node-3, but no node-7: %w", &network.Unsupported{Fault: "this"}))
	if want := "a-1 reaches b-2, but no node-7: "; err.Error()[:len(want)] != want || !errors.As(err, new(*network.Unsupported)) {
		t.Errorf("%v", err)
	}
}
