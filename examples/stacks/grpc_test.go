package stacks

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/distkit/dist"
)

// dialKV connects to etcd as to any gRPC server, with retries that hide a single failure.
func dialKV(addr string) *grpc.ClientConn {
	const retries = `{"methodConfig": [{"name": [{}], "retryPolicy": {
		"maxAttempts": 3, "initialBackoff": "0.01s", "maxBackoff": "0.01s", "backoffMultiplier": 1, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`
	quick := backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1, MaxDelay: 20 * time.Millisecond}
	return must(grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultServiceConfig(retries),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: quick, MinConnectTimeout: time.Minute})))
}

// serveBookings makes three calls in parallel, on one connection. Its mistake is to drop the error of one.
func serveBookings(ctx context.Context, buggy bool) error {
	kv := pb.NewKVClient(dialKV(dist.Self(ctx).Group("etcd").Addrs("client")[0]))
	must(kv.Put(ctx, &pb.PutRequest{Key: []byte("started")})) // from now on, the method's name is a number on the wire
	return serve(ctx, func(ctx context.Context, id string) error {
		var errs [3]error
		var wg sync.WaitGroup
		for i, part := range []string{"flight", "hotel", "car"} {
			wg.Go(func() { _, errs[i] = kv.Put(ctx, &pb.PutRequest{Key: []byte(id + "/" + part)}) })
		}
		if wg.Wait(); buggy {
			errs[1] = nil
		}
		return errors.Join(errs[:]...)
	})
}

// serveBookingsInTurn makes the same calls one after the other, so that an outage at the second also fails the third.
func serveBookingsInTurn(ctx context.Context, buggy bool) error {
	kv := pb.NewKVClient(dialKV(dist.Self(ctx).Group("etcd").Addrs("client")[0]))
	return serve(ctx, func(ctx context.Context, id string) error {
		for _, part := range []string{"flight", "hotel", "car"} {
			_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(id + "/" + part)})
			if dropped := buggy && part == "hotel"; err != nil && !dropped {
				return err
			}
		}
		return nil
	})
}

//dist:nodes=1 program=etcd
//dist:nodes=2 group=api ports=ready
func TestGRPC(t *testing.T) {
	t.Run("in parallel", func(t *testing.T) { sweepBookings(t, serveBookings) })
	t.Run("in turn", func(t *testing.T) { sweepBookings(t, serveBookingsInTurn) })
}

func sweepBookings(t *testing.T, serveAPI func(context.Context, bool) error) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		conn := dialKV(c.Group("etcd").Addrs("client")[0])
		t.Cleanup(func() { conn.Close() })
		dist.Serve(t.Context(), c.Group("api"), serveAPI, buggy)
		return scenario{
			request: request,
			check: func(ctx context.Context, id string, _ []error) error {
				got, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte(id + "/"), RangeEnd: []byte(id + "0")})
				return wantCount("bookings", len(got.GetKvs()), 3, err)
			},
			labels:  []string{"/etcdserverpb.KV/Put"},
			failure: `got 2 bookings`,
		}
	})
}
