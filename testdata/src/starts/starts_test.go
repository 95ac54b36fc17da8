package starts

import (
	"testing"

	"github.com/distkit/dist"
)

//dist:nodes=3 late=3 program=kv
func TestAllLate(t *testing.T) {
	c := dist.Require(t)
	c.Node(0).Start(t.Context(), dist.Args("-seed"), dist.NoWait())
	c.Start(t.Context(), dist.Ports("raft")) // want `dist.Ports describes a cluster`
}

//dist:nodes=3 late=4
func TestTooLate(t *testing.T) {
	dist.Require(t) // want `late=4 is more than nodes=3`
}

func TestNoWait(t *testing.T) {
	dist.Require(t, dist.Nodes(3), dist.NoWait()) // want `dist.NoWait is an option of Start`
}

//dist:nodes=3 shared
func TestSharedFault(t *testing.T) {
	dist.Require(t).Node(0).Kill() // want `TestSharedFault injects a fault, but other tests use its cluster`
}

//dist:nodes=3 shared
func TestSharedRefuses(t *testing.T) {
	if dist.Require(t).Node(0).Try().Kill() == nil {
		t.Error("a shared node was killed")
	}
}

//dist:nodes=3 shared
func TestSharedFaultBesideTry(t *testing.T) {
	c := dist.Require(t)
	if c.Node(0).Try().Kill() == nil {
		t.Error("a shared node was killed")
	}
	c.Node(1).Kill() // want `TestSharedFaultBesideTry injects a fault`
}
