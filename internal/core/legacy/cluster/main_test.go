//go:build unix

package cluster_test

import (
	"context"
	"os"
	"testing"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/core/coretest"
	"github.com/distkit/dist/internal/core/legacy/cluster"
	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/engine/process"
	distruntime "github.com/distkit/dist/runtime"
)

func TestMain(m *testing.M) {
	if os.Getenv(coretest.EnvRole) == "" && process.Inherited() != nil { // a node of the test binary
		os.Exit(distruntime.Main(m))
	}
	coretest.Main(m)
}

func testAsk(t *testing.T, nodes int) cluster.Ask {
	return cluster.Ask{
		Who: t.Name(), Groups: []cluster.Group{coretest.Group(nodes)}, Dir: "/", Env: os.Environ(), Network: config.Default().Network,
	}
}

// newKeeper returns a Keeper that is closed at the end of the test, and its engine.
func newKeeper(t *testing.T) (*cluster.Keeper, engine.Engine) {
	e := process.New()
	k := cluster.New(e)
	t.Cleanup(func() {
		k.Close(context.Background())
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return k, e
}

func mustLease(t *testing.T, o cluster.Owner, a cluster.Ask) cluster.Lease {
	t.Helper()
	l, err := o.Lease(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Release(context.Background(), true, nil) })
	return l
}

func mustHold(t *testing.T, k *cluster.Keeper, a cluster.Ask) *cluster.Hold {
	t.Helper()
	return mustLease(t, k, a).(*cluster.Hold)
}

func act(t *testing.T, l cluster.Lease, node int, a cluster.Action) cluster.State {
	t.Helper()
	s, err := l.Act(t.Context(), node, a)
	if err != nil {
		t.Errorf("%s: %v", a, err)
	}
	return s
}
