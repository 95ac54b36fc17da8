package etcd

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// member is the adapter for workload.Register: a client that knows one member.
type member struct {
	client *clientv3.Client
	reads  []clientv3.OpOption
}

func dialMember(reads ...clientv3.OpOption) func(*dist.Node) (workload.RegisterClient, error) {
	return func(n *dist.Node) (workload.RegisterClient, error) {
		client, err := connect(n)
		return member{client, reads}, err
	}
}

func connect(n *dist.Node, opts ...grpc.DialOption) (*clientv3.Client, error) {
	// By default gRPC waits a second before it reconnects. Members restart sooner than that.
	retry := backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.5, MaxDelay: 100 * time.Millisecond}
	opts = append(opts, grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: 5 * time.Second}))
	return clientv3.New(clientv3.Config{Endpoints: []string{n.Addr("client")}, DialOptions: opts, Logger: zap.NewNop()})
}

func (m member) Get(ctx context.Context, key string) (string, error) {
	r, err := m.client.Get(ctx, key, m.reads...)
	if err != nil || len(r.Kvs) == 0 {
		return "", err
	}
	return string(r.Kvs[0].Value), nil
}

func (m member) Put(ctx context.Context, key, value string) error {
	_, err := m.client.Put(ctx, key, value)
	return err
}

func (m member) CompareAndSwap(ctx context.Context, key, old, new string) (bool, error) {
	r, err := m.client.Txn(ctx).If(clientv3.Compare(clientv3.Value(key), "=", old)).Then(clientv3.OpPut(key, new)).Commit()
	return err == nil && r.Succeeded, err
}

func (m member) State(ctx context.Context) (applied uint64, hash string, err error) {
	status, err := m.client.Status(ctx, m.client.Endpoints()[0])
	if err != nil {
		return 0, "", err
	}
	kv, err := m.client.HashKV(ctx, m.client.Endpoints()[0], 0)
	if err != nil {
		return 0, "", err
	}
	return status.RaftAppliedIndex, fmt.Sprintf("revision %d, hash %d", kv.Header.Revision, kv.Hash), nil
}

func (m member) Close() error { return m.client.Close() }
