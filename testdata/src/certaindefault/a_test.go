//dist:nodes=2 ports=http

package certaindefault

import (
	"testing"

	"github.com/distkit/dist"
)

func TestDefault(t *testing.T) {
	c := dist.Require(t)
	c.Node(1).Addr("http")
	c.Node(2)         // want `TestDefault has 2 nodes`
	c.Addrs("gossip") // want `TestDefault has no port "gossip"`
}

// The default is for tests that name no size.
func TestOwnSize(t *testing.T) {
	c := dist.Require(t, dist.Nodes(3))
	c.Node(2).Addr("http") // want `TestOwnSize has no port "http"`
}
