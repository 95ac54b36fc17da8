package power

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// deliversAll injects faults, one after the other, and checks that JetStream delivers each message
// that it has acknowledged.
func deliversAll(t testing.TB, c *dist.Cluster, faults ...nemesis.Fault) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	w := workload.Queue(t, c, workload.AtLeastOnce, dialOrders, workload.Liveness(15*time.Second))
	for _, fault := range faults {
		if err := w.Await(500)(ctx); err != nil {
			t.Fatal(err)
		}
		if err := nemesis.Run(t, c, nemesis.Options{Context: ctx, Rounds: 1}, fault); err != nil {
			t.Fatal(err)
		}
	}
	w.Check()
}

// What a killed process has written is still in the kernel's memory, synced or not.
//
//dist:nodes=3 program=nats
func TestJetStreamSurvivesKills(t *testing.T) {
	t.Parallel()
	deliversAll(t, dist.Require(t), nemesis.Kill(nemesis.Minority), nemesis.Kill(nemesis.All))
}

// With its default sync_interval, JetStream loses what it has acknowledged when all servers lose
// their power at once.
//
//dist:nodes=3 program=nats
func TestJetStreamForgets(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	expect.Anomaly(t, "lost message", 3, func(t testing.TB) { deliversAll(t, c, nemesis.PowerOff(nemesis.All)) })
}

//dist:nodes=3 program=nats-always
func TestJetStreamThatSyncsAlways(t *testing.T) {
	t.Parallel()
	deliversAll(t, dist.Require(t), nemesis.PowerOff(nemesis.All))
}
