package certain

import (
	"os"
	"sync"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

const three = 3

//dist:nodes=3 ports=http
func TestIndex(t *testing.T) {
	c := dist.Require(t)
	c.Node(2).Kill()
	c.Node(3).Kill()    // want `there is no node with index 3: TestIndex has 3 nodes, and indexes start at 0 \[nosuchnode\]`
	c.Node(-1).Kill()   // want `there is no node with index -1: indexes start at 0`
	c.Node(three)       // want `index 3`
	c.Nodes()[3].Kill() // want `index 3`
	nodes := c.Nodes()
	nodes[2].Kill()
	nodes[4].Kill()                          // want `index 4`
	_ = c.Addrs("http")[3]                   // want `index 3`
	if err := c.Node(5).Kill(); err != nil { // want `index 5`
		t.Fatal(err)
	}
	if os.Getenv("MORE") != "" {
		c.Node(6).Kill() // want `index 6`
	}
	var wg sync.WaitGroup
	wg.Go(func() { c.Node(7).Kill() })             // want `index 7`
	t.Run("sub", func(t *testing.T) { c.Node(8) }) // want `index 8`
	kill(c, 2)
	kill(c, 9) // want `index 9`
	stop := func(i int) { c.Node(i).Kill() }
	stop(10) // want `index 10`

	longer := c.Nodes()
	longer = append(longer, c.Node(0))
	longer[3].Kill()
	i := 3
	i--
	c.Node(i).Kill()
	killIfAny(c, -1)
	maybe := func(i int) {
		if i >= 0 {
			c.Node(i).Kill()
		}
	}
	maybe(-1)
	if none := -1; none >= 0 {
		c.Node(none).Kill()
	}
	if three > 3 {
		c.Node(3).Kill()
	}
}

func kill(c *dist.Cluster, i int) { c.Node(i).Kill() } // want kill:"other faults"

func killIfAny(c *dist.Cluster, i int) { // want killIfAny:"other faults"
	if i < 0 {
		return
	}
	c.Node(i).Kill()
}

type harness struct{ c *dist.Cluster }

func (h harness) killFifth() { h.c.Node(4).Kill() } // want killFifth:"other faults" `index 4: TestHarnessOfThree has 3 nodes`

func TestHarnessOfThree(t *testing.T) { harness{dist.Require(t, dist.Nodes(3))}.killFifth() }
func TestHarnessOfFive(t *testing.T)  { harness{dist.Require(t, dist.Nodes(5))}.killFifth() }

type embeds struct{ *dist.Cluster }

//dist:nodes=3
func TestEmbedded(t *testing.T) { embeds{dist.Require(t)}.Node(3) } // want `TestEmbedded has 3 nodes`

//dist:nodes=5
func TestSubtestSizes(t *testing.T) {
	t.Run("three", func(t *testing.T) { dist.Require(t, dist.Nodes(3)).Node(3) }) // want `TestSubtestSizes has 3 nodes`
	t.Run("five", func(t *testing.T) { dist.Require(t).Node(4) })
}

//dist:nodes=5
func TestComputed(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Nodes(explore.Choose(t, 3, 5)))
		c.Node(4).Kill()
		c.Node(5).Kill() // want `TestComputed has at most 5 nodes`
	})
}

//dist:nodes=2 group=broker
//dist:nodes=1 group=worker
func TestGroupSizes(t *testing.T) {
	c := dist.Require(t)
	c.Node(2).Kill()
	c.Node(3).Kill() // want `TestGroupSizes has 3 nodes`
	workers := c.Group("worker")
	workers.Node(1).Kill()              // want `group worker of TestGroupSizes has 1 node,`
	c.Group("broker").Nodes()[2].Kill() // want `group broker of TestGroupSizes has 2 nodes`
	kill(workers, 2)                    // want `group worker`
	c.Group(os.Getenv("GROUP")).Node(1).Kill()
}

func TestConfiguredSize(t *testing.T) { dist.Require(t).Node(7).Kill() }

func TestMinimum(t *testing.T) { dist.Require(t, dist.Min(2)).Node(2).Kill() }

//dist:nodes=3
func TestAdapts(t *testing.T) {
	c := dist.Require(t)
	if c.Size() > 3 {
		c.Node(3).Kill()
	}
	_ = len(c.Nodes()) > 3 && c.Node(3).Running()
	for range c.Size() - 3 {
		c.Node(3).Kill()
	}
	largeOnly(t, c)
	c.Node(4).Kill()
}

func largeOnly(t *testing.T, c *dist.Cluster) { // want largeOnly:"other faults"
	needFive(t, c)
	c.Node(4).Kill()
}

func needFive(t testing.TB, c *dist.Cluster) {
	if c.Size() < 5 {
		t.Skip("too small")
	}
}

//dist:nodes=3
func TestExpectsPanic(t *testing.T) {
	c := dist.Require(t)
	panics(func() { c.Node(3) })
	for _, f := range []func(){func() { c.Node(-1) }} {
		panics(f)
	}
	t.Run("literal", func(t *testing.T) {
		defer func() { recover() }()
		c.Node(3)
	})
	t.Run("named", func(t *testing.T) {
		defer survive()
		kill(c, 3)
	})
	c.Node(3) // want `index 3`
}

func survive() { recover() }

func panics(f func()) {
	defer survive()
	f()
}

func again(c *dist.Cluster, i int) { again(c, i) }

//dist:nodes=1
func TestRecursion(t *testing.T) { again(dist.Require(t), 1) }
