package bugs

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
)

// A client that asked for its watch's progress was told the newest revision before it had received the events up
// to that revision. Caches that trusted the answer, as in Kubernetes, served old data as new.
//
//dist:nodes=1 program=etcd-3_5_5
//dist:nodes=1 program=etcd-3_5_8
func TestEtcd15220(t *testing.T) {
	reproduce(t, 5, func(t *testing.T, c *dist.Cluster) symptom {
		client := dial(t, c.Node(0))
		last := put(t, client, "k", 10)
		events := client.Watch(t.Context(), "k", clientv3.WithPrefix(), clientv3.WithRev(1))
		if err := client.RequestProgress(t.Context()); err != nil {
			t.Fatal(err)
		}
		if r := <-events; r.IsProgressNotify() && r.Header.Revision == last {
			return symptomf("the watch is said to have come to revision %d, and has not got any event", last)
		}
		return ""
	})
}

// A watch that was partitioned for a long time went back in time: after the events that its member had received
// in a snapshot, it sent the older events again.
//
//dist:nodes=3 program=etcd-3_5_5
//dist:nodes=3 program=etcd-3_5_8
func TestEtcd15271(t *testing.T) {
	reproduce(t, 3, func(t *testing.T, c *dist.Cluster) symptom {
		nodes := leaderAndFollowers(t, c)
		client, follower := dial(t, nodes[:2]...), nodes[2]
		events := dial(t, follower).Watch(t.Context(), "", clientv3.WithPrefix())
		put(t, client, "before", 50)
		miss(t, c, client, follower)
		last := put(t, client, "after", 1)
		for seen := int64(0); seen < last; {
			r := <-events
			if r.Err() != nil {
				t.Fatal(r.Err())
			}
			for _, e := range r.Events {
				if e.Kv.ModRevision < seen {
					return symptomf("an event of revision %d comes after one of %d", e.Kv.ModRevision, seen)
				}
				seen = e.Kv.ModRevision
			}
		}
		return ""
	}, dist.Args("--snapshot-count=100"))
}

// A slow watch must be told when a compaction has removed events that it has not received yet. If its stream was
// full at that moment, it was not told, and continued with later events as if nothing was missing.
//
//dist:nodes=1 program=etcd-3_5_8
//dist:nodes=1 program=etcd-3_5_22
func TestEtcd17529(t *testing.T) {
	reproduce(t, 3, func(t *testing.T, c *dist.Cluster) symptom {
		client := dial(t, c.Node(0))
		stream := openWatches(t, client)
		stream.create("big", 0)
		for range 300 { // the stream is not read meanwhile
			if _, err := client.Put(t.Context(), "big", strings.Repeat("x", 10<<10)); err != nil {
				t.Fatal(err)
			}
		}
		last := put(t, client, "k", 1)
		if _, err := client.Compact(t.Context(), last); err != nil {
			t.Fatal(err)
		}
		slow := stream.create("k/0", 1)
		<-client.Watch(t.Context(), "k/0", clientv3.WithRev(last)) // once this event arrives, etcd has gone through all watches
		put(t, client, "k", 1)
		for {
			r := stream.next()
			if r.WatchId == slow && r.CompactRevision != 0 {
				return ""
			}
			if r.WatchId == slow && len(r.Events) > 0 {
				return symptomf("a watch from revision 1 begins with %d, and is not told that a compaction has taken the others", r.Events[0].Kv.ModRevision)
			}
		}
	})
}

// A compaction to a revision kept the changes made in that revision, except for deletes. A watch from that
// revision missed the delete.
//
//dist:nodes=1 program=etcd-3_5_8
//dist:nodes=1 program=etcd-3_5_22
func TestEtcd18089(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		client := dial(t, c.Node(0))
		put(t, client, "k", 1)
		deleted, err := client.Delete(t.Context(), "k/0")
		if err != nil {
			t.Fatal(err)
		}
		put(t, client, "k", 1)
		from := deleted.Header.Revision
		if _, err := client.Compact(t.Context(), from, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
		r := <-client.Watch(t.Context(), "k/0", clientv3.WithRev(from))
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		if first := r.Events[0].Kv.ModRevision; first != from {
			return symptomf("a watch from revision %d, a delete, begins with %d", from, first)
		}
		return ""
	})
}

// A restarted member did not know about deletes whose keys had been compacted. If it had to finish that
// compaction, it dropped the last delete too, and a watch from that revision missed it.
//
//dist:nodes=1 program=etcd-3_5_17
//dist:nodes=1 program=etcd-3_5_22
func TestEtcd19179(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		n, client := c.Node(0), dial(t, c.Node(0))
		for range 9 {
			put(t, client, "k", 1)
		}
		deleted, err := client.Delete(t.Context(), "k/0")
		if err != nil {
			t.Fatal(err)
		}
		from := deleted.Header.Revision
		if _, err := client.Compact(t.Context(), from); err != nil {
			t.Fatal(err)
		}
		await(t, n, "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds_count 1") // after a batch
		restart(t, n)
		await(t, n, "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count 1") // at the end
		client = dial(t, n)
		put(t, client, "k", 1)
		r := <-client.Watch(t.Context(), "k/0", clientv3.WithRev(from))
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		if first := r.Events[0].Kv.ModRevision; first != from {
			return symptomf("a watch from revision %d, a delete, begins with %d", from, first)
		}
		return ""
	}, dist.Args("--experimental-compaction-batch-limit=10", "--experimental-compaction-sleep-interval=1h"))
}

// A watch from a future revision was notified of earlier revisions. A client that reconnected resumed from such
// a revision, and got events that it had not asked for.
//
//dist:nodes=1 program=etcd-3_5_17
//dist:nodes=1 program=etcd-3_5_22
func TestEtcd20221(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		client := dial(t, c.Node(0))
		from := put(t, client, "k", 1) + 100
		stream := openWatches(t, client)
		stream.create("k/0", from)
		other := stream.create("other/0", 0)
		stream.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
		for {
			put(t, client, "other", 1)
			switch r := stream.next(); {
			case r.WatchId == other && len(r.Events) > 0:
				return ""
			case !r.Created && len(r.Events) == 0:
				return symptomf("a watch from revision %d is said to have come to %d", from, r.Header.Revision)
			}
		}
	})
}

// watches are several watches on one stream, whose answers are read one by one. etcd's own client would read
// them ahead, and dispatch each answer to its watch.
type watches struct {
	pb.Watch_WatchClient
	t    *testing.T
	last int64 // id of a watch
}

func openWatches(t *testing.T, c *clientv3.Client) *watches {
	t.Helper()
	s, err := pb.NewWatchClient(c.ActiveConnection()).Watch(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return &watches{s, t, 0}
}

func (w *watches) send(r *pb.WatchRequest) {
	w.t.Helper()
	if err := w.Send(r); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watches) create(key string, from int64) (id int64) {
	w.t.Helper()
	w.last++
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key), StartRevision: from, WatchId: w.last},
	}})
	return w.last
}

func (w *watches) next() *pb.WatchResponse {
	w.t.Helper()
	r, err := w.Recv()
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}
