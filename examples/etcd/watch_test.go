package etcd

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// Watches deliver every change once and in order, or fail. DIST_EXPLORE=5m searches.
//
//dist:nodes=3 ports=client
func TestWatches(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c, options := startMembers(t, chooseSize(t))
		progress, deletes := uses(t, "progress"), choose(t, "deletes", "deletes", "deletes", "no deletes") == "deletes"
		siblings := map[string]int{"shared": 7}[choose(t, "exclusive", "shared")]
		w := workload.Stream(t, c, workload.NoGaps, func(n *dist.Node) (workload.StreamClient, error) {
			client, err := connect(n, grpc.WithInitialWindowSize(64<<10)) // a window that grows would hide a slow watcher
			if deletes {
				return deleting{changes{client, progress, siblings}}, err
			}
			return changes{client, progress, siblings}, err
		})
		t.Faults(c, options...)
		w.Check()
	})
}

// changes is the adapter for workload.Stream. Positions are revisions.
type changes struct {
	client   *clientv3.Client
	progress bool // watches request progress notifications, as Kubernetes does
	siblings int  // other watches on the same gRPC stream, as Client.Watch would multiplex them
}

func (c changes) Publish(ctx context.Context, key, value string) (uint64, error) {
	r, err := c.client.Put(ctx, key, value)
	if err != nil {
		return 0, err
	}
	return uint64(r.Header.Revision), nil
}

func (c changes) Trim(ctx context.Context, through uint64) error {
	_, err := c.client.Compact(ctx, int64(through)+1) // the first revision to keep
	return err
}

// Watch uses gRPC itself. Client.Watch reads ahead without a limit, so the server would never meet a slow watcher.
func (c changes) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	stream, err := pb.NewWatchClient(c.client.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{Key: []byte("w"), RangeEnd: []byte("x"), StartRevision: int64(after) + 1}
	for range 1 + c.siblings {
		if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
			return err
		}
	}
	for {
		r, err := stream.Recv()
		switch {
		case err != nil:
			return err
		case r.WatchId > 0: // a sibling
			continue
		case r.Canceled:
			return fmt.Errorf("canceled, with a compaction at revision %d: %s", r.CompactRevision, r.CancelReason)
		case r.Created && c.progress: // an earlier answer would say nothing about this watch
			go requestProgress(stream)
		case !r.Created && len(r.Events) == 0:
			emit(workload.Event{Position: uint64(r.Header.Revision)})
		}
		for _, e := range r.Events {
			emit(workload.Event{Position: uint64(e.Kv.ModRevision), Key: string(e.Kv.Key), Value: string(e.Kv.Value)})
		}
	}
}

// requestProgress runs until the stream ends.
func requestProgress(stream pb.Watch_WatchClient) {
	request := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
	for tick := time.Tick(100 * time.Millisecond); stream.Send(request) == nil; {
		<-tick
	}
}

func (c changes) Close() error { return c.client.Close() }

// deleting is the same adapter with one more optional method.
type deleting struct{ changes }

func (c deleting) Delete(ctx context.Context, key string) (uint64, error) {
	r, err := c.client.Delete(ctx, key)
	if err != nil {
		return 0, err
	}
	return uint64(r.Header.Revision), nil
}
