package jetstream

import (
	"cmp"
	"context"
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// faults has the faults that JetStream must survive, by the value of NATS_FAULTS. A search ends at its first
// failure, so the faults that a release does not survive would hide its other bugs.
var faults = map[string]explore.Option{
	"":        explore.Also("stop"),
	"kills":   explore.Only("kill"),
	"crashes": explore.Only("kill", "kill-at", "stop", "pause", "cut", "sever", "delay"), // no power failures
	"outages": explore.Only("pause", "cut", "sever", "delay", "preempt"),                 // no restarts
	"damage":  explore.Only("stop", "flip-bits"),
}

func chosenFaults(t *testing.T) explore.Option {
	kinds, ok := faults[os.Getenv("NATS_FAULTS")]
	if !ok {
		t.Fatalf("NATS_FAULTS is %q: set it to kills, crashes, outages or damage, or unset it", os.Getenv("NATS_FAULTS"))
	}
	return kinds
}

var production = flag.Bool("production", false, "do not speed up the servers' clocks in TestExplore")

// TestExplore checks that a stream with three replicas, which sync each write, keeps and delivers what it
// has acknowledged.
//
//dist:nodes=3 program=nats
func TestExplore(t *testing.T) {
	options := []explore.Option{chosenFaults(t)}
	for name := range strings.SplitSeq(cmp.Or(os.Getenv("NATS_ACTIONS"), allActions), ",") {
		if f := actions[name]; f != nil {
			options = append(options, explore.Action(name, f))
		} else if name != "none" {
			t.Fatalf("NATS_ACTIONS has %q: set it to none or to some of %s, or unset it", name, allActions)
		}
	}
	var timeout []workload.Option
	if *production {
		timeout = append(timeout, workload.Liveness(150*time.Second)) // what the default amounts to for fast clocks
		options = append(options, explore.Lease(10*time.Second))      // a leader without a quorum steps down after that
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		use := explore.Choose(t, "log with consumers", "log with direct gets", "work queue")
		config := jetstream.StreamConfig{Name: stream, Replicas: 3, AllowDirect: use == "log with direct gets"}
		if use == "work queue" {
			config.Retention = jetstream.WorkQueuePolicy
		}
		create(t, c.Node(0), config)
		if !*production {
			c.Clock().Rate(5) // an election takes 4 to 9 s, and no setting changes that
		}
		var w *workload.Workload
		if config.Retention == jetstream.LimitsPolicy {
			w = workload.Set(t, c, func(n *dist.Node) (workload.SetClient, error) {
				client, err := dial(n)
				return set{client, config.AllowDirect}, err
			}, timeout...)
		} else {
			w = workload.Queue(t, c, workload.AtLeastOnce, func(n *dist.Node) (workload.QueueClient, error) {
				client, err := dial(n)
				return queue{client}, err
			}, timeout...)
		}
		t.Faults(c, append([]explore.Option{explore.Role("leader", leader(c))}, options...)...)
		w.Check()
	})
}

// create creates the stream, and the consumer of a work queue. Requests get no answer until there is a leader.
func create(t testing.TB, n *dist.Node, config jetstream.StreamConfig) {
	dist.Eventually(t, 2*time.Minute, func(t testing.TB) {
		c, err := dial(n)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		s, err := c.js.CreateStream(ctx, config)
		if err == nil && config.Retention == jetstream.WorkQueuePolicy {
			_, err = s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: workers, AckWait: 2 * time.Second})
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}
