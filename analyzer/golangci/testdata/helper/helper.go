// Package helper is known to the tests that import it only by the analyzer's facts.
package helper

import (
	"testing"

	"github.com/distkit/dist"
)

func Cluster(t testing.TB) *dist.Cluster { return dist.Require(t, dist.Nodes(3)) }

func Main(m *testing.M) { dist.Main(m) }
