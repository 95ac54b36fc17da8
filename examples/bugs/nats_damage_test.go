package bugs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
)

// One flipped bit in one of three replicas loses acknowledged messages: the replica drops what it cannot
// read, still counts as up to date, and becomes the leader. No release has a fix, so the control is the same
// release without the flip.
//
//dist:nodes=3 program=nats-2_12_1
//dist:nodes=3 program=nats-2_12_1 group=nats-2_12_1-undamaged
func TestNATS7549(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		n, js := c.Node(0), dialJetStream(t, c.Node(1))
		fillStream(t, js, "orders", 100)
		n.Stop(t.Context())
		if !strings.Contains(n.Name(), "undamaged") {
			n.Disk().Files("jetstream/$G/streams/orders/msgs/1.blk").Offset(440).FlipBits(1) // in the body of a message
		}
		if err := n.Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		stream, missing := leadStream(t, js, "orders", n), 0
		for seq := range uint64(100) {
			retry(t, func(ctx context.Context) error {
				_, err := stream.GetMsg(ctx, seq+1)
				if err == jetstream.ErrMsgNotFound {
					missing, err = missing+1, nil
				}
				return err
			})
		}
		if missing > 0 {
			return symptomf("%d of 100 acknowledged messages are not found", missing)
		}
		return ""
	}, syncAlways(t))
}

// A server that cannot read its snapshot of the cluster's metadata treats its streams as orphans, and deletes
// them. 2.15.3 refuses to start instead.
//
//dist:nodes=3 program=nats-2_12_1
//dist:nodes=3 program=nats-2_15_3
func TestNATS7556(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		ctx, n, js := t.Context(), c.Node(0), dialJetStream(t, c.Node(1))
		fillStream(t, js, "orders", 10)
		dist.Eventually(t, time.Minute, func(t testing.TB) { // a server that stops takes a snapshot, unless it has just done so
			n.Restart(ctx)
			if found, _ := filepath.Glob(n.Dir() + "/jetstream/$SYS/_js_/_meta_/snapshots/*"); found == nil {
				t.Fatal("there is no snapshot")
			}
		})
		fillStream(t, js, "later", 1) // so that its log goes beyond the snapshot
		n.Kill()
		n.Disk().Files("jetstream/$SYS/_js_/_meta_/snapshots/*").FlipBits(1)
		if n.Restart(ctx) != nil {
			return ""
		}
		for end := time.Now().Add(45 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			if _, err := os.Stat(n.Dir() + "/jetstream/$G/streams/orders"); os.IsNotExist(err) {
				return "it has deleted its replica of the stream"
			}
		}
		return ""
	}, syncAlways(t))
}

// syncAlways has JetStream sync each write, as in the reports.
func syncAlways(t *testing.T) dist.Option {
	config, err := filepath.Abs("testdata/sync_always.conf")
	if err != nil {
		t.Fatal(err)
	}
	return dist.Args("--config=" + config)
}

func dialJetStream(t *testing.T, n *dist.Node) jetstream.JetStream {
	t.Helper()
	conn, err := nats.Connect(n.Addr("client"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	return js
}

// retry repeats a request until it succeeds: requests that are sent while there is no leader get no answer.
func retry(t *testing.T, request func(context.Context) error) {
	t.Helper()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := request(ctx); err != nil {
			t.Fatal(err)
		}
	})
}

// fillStream creates a stream with three replicas, and returns when all of them have its messages.
func fillStream(t *testing.T, js jetstream.JetStream, name string, messages int) {
	t.Helper()
	var stream jetstream.Stream
	retry(t, func(ctx context.Context) (err error) {
		stream, err = js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: name, Replicas: 3})
		return err
	})
	for i := range messages {
		retry(t, func(ctx context.Context) error {
			_, err := js.Publish(ctx, name, []byte("an order"), jetstream.WithMsgID(fmt.Sprint(i)))
			return err
		})
	}
	retry(t, func(ctx context.Context) error {
		info, err := stream.Info(ctx)
		if err == nil && (len(info.Cluster.Replicas) != 2 || !info.Cluster.Replicas[0].Current || !info.Cluster.Replicas[1].Current) {
			err = fmt.Errorf("a replica of %s lags", name)
		}
		return err
	})
}

// leadStream asks the leaders of a stream to step down until a node leads it.
func leadStream(t *testing.T, js jetstream.JetStream, name string, n *dist.Node) (stream jetstream.Stream) {
	t.Helper()
	retry(t, func(ctx context.Context) (err error) {
		if stream, err = js.Stream(ctx, name); err != nil {
			return err
		}
		if leader := stream.CachedInfo().Cluster.Leader; leader != n.Name() {
			js.Conn().RequestWithContext(ctx, "$JS.API.STREAM.LEADER.STEPDOWN."+name, fmt.Appendf(nil, `{"placement":{"preferred":%q}}`, n.Name()))
			return fmt.Errorf("the leader is %q", leader)
		}
		return nil
	})
	return stream
}
