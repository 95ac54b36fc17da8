package api_test

//lint:file-ignore SA1019 It tests what is deprecated.

import (
	"testing"

	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime"
)

// The released faults of package manager go through the same ledger as those of package dist.
//
//dist:nodes=3 ports=tcp
func TestFaultsOfManager(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	lease := runtime.Require(t, requirement.Requirement{}).Lease
	n.ok(lease.Partition(nil, [][]int{{0}}))
	n.ok(lease.Link([]int{0}, []int{1}).Both().Heal())
	n.want("0-2 2-0")
	n.ok(n.Partition(n.Nodes()[1:2]))
	n.ok(lease.Heal([]int{1, 2}))
	n.want("0-1 1-0")
	if n.ok(lease.Nodes[0].Kill()); n.Node(0).Running() || len(n.Faults()) != 3 {
		t.Errorf("running: %v, after %v", n.Node(0).Running(), n.Faults())
	}
}
