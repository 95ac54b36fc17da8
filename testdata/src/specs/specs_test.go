// Package specs has its tests in variables: what runs them does not name them.
package specs

import (
	"testing"

	"github.com/distkit/dist"
	"specs/ginkgo"
)

var _ = ginkgo.It(func() { dist.Require(ginkgo.TB()) })

//dist:nodes=2 simulate
func TestSpecs(t *testing.T) { ginkgo.RunSpecs(t, "specs") }
