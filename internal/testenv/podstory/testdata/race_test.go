package m

import (
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 program=server
func TestRace(t *testing.T) {
	for _, name := range []string{"testdata/link", "fixture.txt"} {
		if _, err := os.Stat(name); err != nil {
			t.Fatal(err)
		}
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		t.Faults(c, explore.Only("preempt"))
	})
}
