package stub_test

import (
	"testing"

	"github.com/distkit/dist"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// An Example has no parameters, so the test that runs it passes these instead. Such tests cannot be parallel.
var (
	exampleT       *testing.T
	exampleCluster *dist.Cluster
)

//dist:nodes=1 group=pay ports=http
func TestExampleServe(t *testing.T) {
	exampleT, exampleCluster = t, dist.Require(t)
	ExampleServe()
}
