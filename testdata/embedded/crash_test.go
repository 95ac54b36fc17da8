//go:build distsim

package embedded

import (
	"context"
	"testing"
	"unsafe"

	"github.com/distkit/dist"
)

//go:linkname endPause runtime.simEndPause
func endPause(life unsafe.Pointer)

// The simulator crashes on a goroutine of a node, which must not get the blame.
func init() {
	flaws["simulator-crash"] = func(t *testing.T, c *dist.Cluster) {
		c.Node(0).Run(t.Context(), func(context.Context) error { endPause(nil); return nil })
	}
}
