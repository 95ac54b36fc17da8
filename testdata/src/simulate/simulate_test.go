package simulate

import (
	"context"
	"testing"

	"simulate/harness"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func trial(t *explore.T) { dist.Require(t) } // want trial:"requires"

func search(t *testing.T) { explore.Run(t, trial) } // want search:"requires"

func start(t *testing.T) { dist.Require(t) } // want start:"requires"

var table = []func(*testing.T){search}

var suite interface{ Explore(*testing.T) }

//dist:nodes=3 simulate
func TestOrdinary(t *testing.T) {
	t.Run("sub", start)
}

//dist:nodes=3 simulate // want `TestSweep cannot be simulated, because a sweep`
func TestSweep(t *testing.T) {
	explore.Exchanges(t, dist.Require(t), nil, func(context.Context, string, []error) error { return nil })
}

// The word shared would be reported, if the following tests were not taken for searches.

//dist:nodes=3 program=kv shared simulate
func TestDirect(t *testing.T) {
	explore.Run(t, trial)
}

//dist:nodes=3 program=kv shared simulate
func TestHelper(t *testing.T) {
	search(t)
}

//dist:nodes=3 program=kv shared simulate
func TestSubtest(t *testing.T) {
	t.Run("sub", search)
}

//dist:nodes=3 program=kv shared simulate
func TestTable(t *testing.T) {
	dist.Require(t)
	t.Run("sub", table[0])
}

//dist:nodes=3 program=kv shared simulate
func TestValue(t *testing.T) {
	dist.Require(t)
	table[0](t)
}

//dist:nodes=3 program=kv shared simulate
func TestInterface(t *testing.T) {
	dist.Require(t)
	suite.Explore(t)
}

//dist:nodes=3 program=kv shared simulate
func TestForeignHelper(t *testing.T) {
	dist.Require(t)
	harness.Search(t)
}

//dist:nodes=3 program=kv shared simulate
func TestForeignSubtest(t *testing.T) {
	dist.Require(t)
	t.Run("sub", harness.Search)
}

//dist:nodes=3 program=kv shared simulate
func TestForeignSuite(t *testing.T) {
	dist.Require(t)
	harness.RunSuite(t)
}

type sweeps struct{ t *testing.T }

func (s *sweeps) TestOrders() { explore.Exchanges(s.t, nil, nil, nil) } // want TestOrders:"network faults"

//dist:nodes=3 simulate // want `TestSweepInSuite cannot be simulated, because a sweep`
func TestSweepInSuite(t *testing.T) {
	dist.Require(t)
	_ = &sweeps{t}
}

func interleave(t *testing.T, c *dist.Cluster) { explore.Interleavings(t, c, nil, nil, nil) } // want interleave:"network faults"

//dist:nodes=2 simulate // want `TestInterleavings cannot be simulated, because a sweep`
func TestInterleavings(t *testing.T) { interleave(t, dist.Require(t)) }
