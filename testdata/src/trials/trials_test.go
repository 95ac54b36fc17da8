package trials

import (
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=3 program=kv
func TestFaults(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		t.Faults(dist.Require(t, dist.Args(explore.Choose(t, "-a", "-b"))))
	})
}

func trial(t *explore.T) { t.Faults(dist.Require(t)) } // want trial:"requires" trial:"network" trial:"disk"

//dist:nodes=3
func TestNamed(t *testing.T) { explore.Run(t, trial) }

//dist:nodes=5
func TestChosenSize(t *testing.T) {
	explore.Run(t, func(t *explore.T) { dist.Require(t, dist.Nodes(explore.Choose(t, 3, 5))) })
}

//dist:nodes=3
func TestOuter(t *testing.T) {
	c := dist.Require(t)
	explore.Run(t, func(tr *explore.T) {
		t.Log(t.Name())
		dist.Require(t) // want `t is the enclosing test, not the trial: use the \*explore.T`
		t.Error("lost") // want `t is the enclosing test`
		tr.Faults(c)    // want `c is shared by all trials`
		func(t testing.TB) { t.Fail() }(tr)
	})
}
