package bugs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
)

// A stream that was scaled to one replica and back kept the name of its Raft group. A server that was slow to
// learn of both changes took part with its old log, won an election, and gave out sequence numbers a second time.
//
//dist:nodes=3 program=nats-2_12_1
//dist:nodes=3 program=nats-2_15_3
func TestNATS7774(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		fillStream(t, dialJetStream(t, c.Node(0)), "orders", 20)
		i := slices.IndexFunc(c.Nodes(), func(n *dist.Node) bool { return leadsMeta(t, n) })
		leader, slow := c.Node(i), c.Node((i+1)%3)
		js := dialJetStream(t, leader)
		leadStream(t, js, "orders", slow) // elections give the old log a higher term than the new one will have
		leadStream(t, js, "orders", leader)
		slow.Disk().Files("_meta_").Slow(time.Minute)
		scale(t, js, 1)
		last := publish(t, js)
		slow.Clock().Rate(5) // it will be the first to campaign
		scale(t, js, 3)
		for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			seq := publish(t, js)
			if seq <= last {
				return symptomf("a message is acknowledged as number %d, after number %d", seq, last)
			}
			last = seq
		}
		return ""
	})
}

// scale changes the number of replicas. It waits until surplus replicas are gone, which 2.15 removes after it has answered.
func scale(t *testing.T, js jetstream.JetStream, replicas int) {
	t.Helper()
	retry(t, func(ctx context.Context) error {
		stream, err := js.UpdateStream(ctx, jetstream.StreamConfig{Name: "orders", Replicas: replicas})
		if err == nil && replicas == 1 && len(stream.CachedInfo().Cluster.Replicas) > 0 {
			err = errors.New("the stream still has followers")
		}
		return err
	})
}

// publish returns the sequence number of a new message.
func publish(t *testing.T, js jetstream.JetStream) uint64 {
	t.Helper()
	var ack *jetstream.PubAck
	retry(t, func(ctx context.Context) (err error) {
		ack, err = js.Publish(ctx, "orders", []byte("an order"))
		return err
	})
	return ack.Sequence
}

// The removal of a peer is an entry of the stream's log. Replicas skipped the messages that followed it in the same batch,
// found a gap before the next one, and threw their logs away.
//
//dist:nodes=3 program=nats-2_10_20
//dist:nodes=3 program=nats-2_10_29
func TestNATS6456(t *testing.T) {
	reproduce(t, 12, func(t *testing.T, c *dist.Cluster) symptom {
		js := dialJetStream(t, c.Node(0))
		fillStream(t, js, "orders", 10)
		stream, err := js.Stream(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		group := stream.CachedInfo().Cluster
		leader := c.Node(slices.IndexFunc(c.Nodes(), func(n *dist.Node) bool { return n.Name() == group.Leader }))
		leader.Disk().Files("S-R3F-*").Slow(200 * time.Millisecond) // proposals queue up behind a write to its log
		for i := range 200 {
			if i == 20 { // with no server to replace the peer, the answer is an error, but the peer is removed
				js.Conn().PublishRequest("$JS.API.STREAM.PEER.REMOVE.orders", "nobody", fmt.Appendf(nil, `{"peer":%q}`, group.Replicas[0].Name))
			}
			if _, err := js.PublishAsync("orders", []byte("an order")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Millisecond)
		}
		leader.Disk().Heal()
		last := publish(t, js)
		if log, err := os.ReadFile(leader.Log()); err != nil {
			t.Fatal(err)
		} else if bytes.Contains(log, []byte("last sequence mismatch")) {
			return symptomf(`"last sequence mismatch": the leader has reset its state, and has %d of 211 messages`, last)
		}
		if err := js.DeleteStream(t.Context(), "orders"); err != nil { // the next try needs three replicas
			t.Fatal(err)
		}
		return ""
	})
}
