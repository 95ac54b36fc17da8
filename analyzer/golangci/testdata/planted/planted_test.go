// Package planted has the mistakes of ../want.txt, for .ci/nightly.
package planted

import (
	"testing"

	"github.com/distkit/dist/analyzer/golangci/testdata/helper"
)

func TestMain(m *testing.M) { helper.Main(m) }

func TestPlanted(t *testing.T) {
	c := helper.Cluster(t)
	c.Node(3).Kill()
	c.Node(4).Kill() //dist:ignore nosuchnode to show that this works
	c.Node(5).Kill() //nolint:distvet
	c.WaitHealthy(t.Context())
}
