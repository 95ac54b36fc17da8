package etcd

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// A key with a lease is a lock, and its revision a fencing token. DIST_EXPLORE=5m searches.
//
//dist:nodes=3 ports=client
func TestLocks(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c, options := startMembers(t, chooseSize(t))
		tenure := workload.Leased
		if c.Size() > 1 {
			// A former leader may revoke leases that its successor has renewed: see TestEtcd15247 in examples/bugs.
			tenure = workload.Revocable
		}
		w := workload.Lock(t, c, tenure, leaseSeconds*time.Second, func(n *dist.Node) (workload.LockClient, error) {
			client, err := connect(n)
			return &locker{client: client}, err
		})
		t.Faults(c, options...)
		w.Check()
	})
}

const leaseSeconds = 1

// locker is the adapter for workload.Lock.
type locker struct {
	client *clientv3.Client
	lease  clientv3.LeaseID // of the last attempt
}

func (l *locker) Acquire(ctx context.Context, name, owner string) (token uint64, ok bool, err error) {
	lease, err := l.client.Grant(ctx, leaseSeconds)
	if err != nil {
		return 0, false, err
	}
	l.lease = lease.ID
	free := clientv3.Compare(clientv3.CreateRevision(name), "=", 0)
	r, err := l.client.Txn(ctx).If(free).Then(clientv3.OpPut(name, owner, clientv3.WithLease(l.lease))).Commit()
	if err != nil {
		return 0, false, err
	}
	return uint64(r.Header.Revision), r.Succeeded, nil
}

func (l *locker) Renew(ctx context.Context, _, _ string) (bool, error) {
	_, err := l.client.KeepAliveOnce(ctx, l.lease)
	return err == nil, ignoreExpiry(err)
}

func (l *locker) Release(ctx context.Context, _, _ string) error {
	_, err := l.client.Revoke(ctx, l.lease)
	return ignoreExpiry(err)
}

func (l *locker) Close() error { return l.client.Close() }

func ignoreExpiry(err error) error {
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return nil
	}
	return err
}
