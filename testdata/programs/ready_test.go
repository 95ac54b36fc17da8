package programs

import (
	"testing"

	"github.com/distkit/dist"
)

// That a program was not ready for some tests says nothing of the next.
//
//dist:nodes=1 program=kv2
func TestReadyAtLast(t *testing.T) {
	for _, name := range []string{"first", "second", "third"} {
		t.Run(name, func(t *testing.T) {
			if name != "third" {
				t.Setenv("DIST_PROGRAM_KV2_READY_LOG", "never")
				t.Setenv("DIST_PROGRAM_KV2_READY_TIMEOUT", "100ms")
			}
			dist.Require(t)
		})
	}
}
