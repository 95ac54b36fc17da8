package workload_test

import (
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sys/private"
)

//dist:nodes=2
func TestCheckKeepsSpeedUp(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	active := func() (kinds []string) {
		for _, a := range private.Get(c).Applied() {
			if private.Get(c).IsActive(a.Op.ID) {
				kinds = append(kinds, a.Op.Kind)
			}
		}
		return kinds
	}
	if err := c.Node(0).Try().Clock().Rate(2); err != nil {
		t.Skip(err)
	}
	if register(t, c, adapter{primary: c.Node(0)}).Check(); active() != nil {
		t.Errorf("the rate of one node has not been healed: %v", active())
	}
	c.Clock().Rate(2)
	w := register(t, c, adapter{primary: c.Node(0)})
	c.Node(1).Clock().Step(time.Hour)
	if w.Check(); !slices.Equal(active(), []string{"clock-rate", "clock-rate"}) {
		t.Errorf("active after Check: %v, want the rates alone", active())
	}
}
