package misuse

import (
	"testing"

	"fixtures"
	"github.com/distkit/dist"
)

type harness struct{}

func (harness) setUp(t *testing.T, _ *dist.Cluster) { t.Parallel() }

func TestFixtureAfter(t *testing.T) {
	dist.Require(t) // want `dist.Require before t.Parallel holds a cluster while the test is paused: call it after fixtures.Parallel, which calls t.Parallel`
	fixtures.Parallel("", t)
}

func TestFixtureArgument(t *testing.T) {
	harness.setUp(harness{}, t, dist.Require(t)) // want `call it after harness.setUp, which`
}

func parallelCluster(t *testing.T) { // want parallelCluster:"requires"
	t.Parallel()
	dist.Require(t)
}

func TestFixtureInEachBranch(t *testing.T) {
	if testing.Short() {
		parallelCluster(t)
	} else {
		parallelCluster(t)
	}
}

func parallelIf(t *testing.T, parallel bool) {
	if parallel {
		t.Parallel()
	}
}

func parallelUnless(t *testing.T, serial bool) {
	if serial {
		return
	}
	t.Parallel()
}

func parallelSubtests(t *testing.T) {
	t.Run("", func(t *testing.T) { t.Parallel() })
	parallelSubtests(t)
}

func TestSerialFixtures(t *testing.T) {
	dist.Require(t)
	parallelIf(t, false)
	parallelUnless(t, true)
	parallelSubtests(t)
}
