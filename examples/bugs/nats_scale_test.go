package bugs

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
)

// New replicas vote and lead as soon as the stream's log adds them. After a restart, however, they campaign only if the
// cluster's metadata lists them as members too, which takes a report from the stream's leader. If the one listed member
// has a shorter log by then, it gets no votes, and the stream never has a leader again.
//
// In the control, the metadata is up to date before the same kills.
//
//dist:nodes=3 program=nats-2_15_3
//dist:nodes=3 program=nats-2_15_3 group=control
func TestNATSInterruptedScaleUp(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		js := dialJetStream(t, c.Node(0))
		stream := createOrders(t, js, 1)
		i := slices.IndexFunc(c.Nodes(), func(n *dist.Node) bool { return n.Name() == stream.CachedInfo().Cluster.Leader })
		old, added := c.Node(i), []*dist.Node{c.Node((i + 1) % 3), c.Node((i + 2) % 3)}
		for _, n := range added {
			n.Disk().Files("S-R3F-*").Slow(50 * time.Millisecond) // leaves time to act between their assignment and the report
		}
		caughtUp := old.WatchLog("orders' complete")
		scale(t, js, 3)
		for _, n := range added {
			retry(t, func(context.Context) error {
				if logs, _ := filepath.Glob(n.Dir() + "/jetstream/$SYS/_js_/S-R3F-*"); logs == nil {
					return fmt.Errorf("%s has not been assigned the stream", n.Name())
				}
				return nil
			})
		}
		if strings.HasPrefix(old.Name(), "control") {
			awaitSettled(t, stream)
		}
		for _, n := range c.Nodes() {
			n.Disk().Files("_meta_").Slow(time.Hour)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for range added { // a replica asks for the messages only once the log has added it
			if _, _, err := caughtUp.Next(ctx); err != nil {
				t.Fatal(err)
			}
		}
		old.Kill()
		publish(t, dialJetStream(t, added[0]))
		crashAll(t, c)
		return stalled(t, c)
	}, syncAlways(t))
}

// When the leader of two replicas is removed, the other has no quorum until it evicts the peers that the metadata lists
// as removed. Scaling up onto the removed server takes it off that list. The survivor then needs the vote of a server that
// has deleted its replica, and gets a new one only at the request of a leader. It takes no fault.
//
// The control scales up after the removal has finished.
//
//dist:nodes=3 program=nats-2_15_3
//dist:nodes=3 program=nats-2_15_3 group=control
func TestNATSScaleUpAfterRemoval(t *testing.T) {
	reproduce(t, 5, func(t *testing.T, c *dist.Cluster) symptom {
		js := dialJetStream(t, c.Node(0))
		stream := createOrders(t, js, 2)
		removed := stream.CachedInfo().Cluster.Leader
		answer, err := js.Conn().Request("$JS.API.STREAM.PEER.REMOVE.orders", fmt.Appendf(nil, `{"peer":%q}`, removed), time.Minute)
		if err != nil {
			t.Fatal(err)
		} else if !strings.Contains(string(answer.Data), `"success":true`) {
			t.Fatalf("%s was not removed: %s", removed, answer.Data)
		}
		if strings.HasPrefix(removed, "control") {
			awaitSettled(t, stream, removed)
		}
		_, err = js.UpdateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Replicas: 3})
		if err != nil && !errors.Is(err, context.DeadlineExceeded) { // only a leader answers
			t.Fatal(err)
		}
		if seen := stalled(t, c); seen != "" {
			return seen
		}
		if err := js.DeleteStream(t.Context(), "orders"); err != nil { // the next try needs two replicas
			t.Fatal(err)
		}
		return ""
	})
}

// The last replica of a stream that is scaled down takes a snapshot, and then stores messages without its log. If the stream
// is scaled up before the metadata records that, it goes on with the same log and snapshot, and neither has those messages.
// After a crash, each replica truncates its store to the snapshot, and waits for a leader to send what it has just deleted.
//
// The control scales up after the scaling down has finished.
//
//dist:nodes=3 program=nats-2_15_3
//dist:nodes=3 program=nats-2_15_3 group=control
func TestNATSReversedScaleDown(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		fillStream(t, dialJetStream(t, c.Node(0)), "orders", 10)
		i := slices.IndexFunc(c.Nodes(), func(n *dist.Node) bool { return leadsMeta(t, n) })
		last := c.Node((i + 1) % 3)
		operator, js := dialJetStream(t, c.Node(i)), dialJetStream(t, last)
		stream := leadStream(t, js, "orders", last)
		publish(t, js)
		c.Links([]*dist.Node{last}, c.Nodes()).Delay(500*time.Millisecond, 0) // the operator's request overtakes its report
		local := last.WatchLog("new stream leader")                           // it says so again when it stops using the log
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := operator.UpdateStream(ctx, jetstream.StreamConfig{Name: "orders", Replicas: 1}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := local.Next(ctx); err != nil {
			t.Fatal(err)
		}
		publish(t, js)
		if strings.HasPrefix(last.Name(), "control") {
			awaitSettled(t, stream)
		}
		scale(t, operator, 3)
		c.Heal()
		awaitSettled(t, stream)
		acknowledged := publish(t, js)
		crashAll(t, c)
		seen := stalled(t, c)
		if kept := max(jsz(t, c.Node(0)).Messages, jsz(t, c.Node(1)).Messages, jsz(t, c.Node(2)).Messages); kept < acknowledged {
			return symptomf("no server stores more than %d of %d acknowledged messages; %s", kept, acknowledged, seen)
		} else if seen != "" {
			t.Fatal(seen)
		}
		return ""
	}, syncAlways(t))
}

// crashAll kills the servers, and restarts them with healthy disks. They start together, since none is ready without a quorum.
func crashAll(t *testing.T, c *dist.Cluster) {
	for _, n := range c.Nodes() {
		n.Kill()
	}
	var restarts sync.WaitGroup
	for _, n := range c.Nodes() {
		n.Disk().Heal()
		restarts.Go(func() { n.Restart(t.Context()) })
	}
	restarts.Wait()
}

// createOrders creates a stream with one message.
func createOrders(t *testing.T, js jetstream.JetStream, replicas int) (stream jetstream.Stream) {
	t.Helper()
	retry(t, func(ctx context.Context) (err error) {
		stream, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Replicas: replicas})
		return err
	})
	publish(t, js)
	return stream
}

// awaitSettled waits until the metadata has no pending change of the stream's replicas. A removed leader may not know of one yet.
func awaitSettled(t *testing.T, stream jetstream.Stream, removed ...string) {
	t.Helper()
	retry(t, func(ctx context.Context) error {
		info, err := stream.Info(ctx)
		if err == nil && (info.Cluster.Desired != nil || slices.Contains(removed, info.Cluster.Leader)) {
			err = errors.New("the replicas are still changing")
		}
		return err
	})
}

// stalled reports whether a healthy cluster refuses messages for the time of more than ten elections.
func stalled(t *testing.T, c *dist.Cluster) (seen symptom) {
	t.Helper()
	const rate, timeout = 5, 2 * time.Minute
	c.Clock().Rate(rate)
	defer c.Clock().Rate(1)
	js, end := dialJetStream(t, c.Node(0)), time.Now().Add(timeout/rate)
	retry(t, func(ctx context.Context) error {
		_, err := js.Publish(ctx, "orders", []byte("an order"))
		if errors.Is(err, jetstream.ErrNoStreamResponse) && time.Now().After(end) {
			seen, err = symptomf("all servers are up, and the stream has had no leader for %v of their time", timeout), nil
		}
		return err
	})
	return seen
}
