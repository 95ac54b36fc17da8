package stores

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nsqio/go-diskqueue"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// The queue syncs after every message.
func openDiskqueue(ctx context.Context) diskqueue.Interface {
	return diskqueue.New("q", dist.Self(ctx).Dir(), 1<<20, 1, 1<<10, 1, time.Hour, func(diskqueue.LogLevel, string, ...any) {})
}

func fillDiskqueue(ctx context.Context, _ struct{}) (_ struct{}, err error) {
	q := openDiskqueue(ctx)
	for i := 0; i < 4 && err == nil; i++ {
		if err = q.Put(fmt.Append(nil, "message ", i)); err == nil {
			q.Depth() // is answered after the sync
			explore.Ack(ctx, fmt.Sprint("message ", i))
		}
	}
	return struct{}{}, err
}

func verifyDiskqueue(ctx context.Context, acked []string) (struct{}, error) {
	q := openDiskqueue(ctx)
	if err := q.Put([]byte("the next one")); err != nil {
		return struct{}{}, err
	}
	for _, want := range acked {
		if got := string(<-q.ReadChan()); got != want {
			return struct{}{}, fmt.Errorf("a synced message is gone: read %q, want %q", got, want)
		}
	}
	return struct{}{}, nil
}

//dist:nodes=1
func TestDiskqueue(t *testing.T) {
	explore.Crashes(expect(t, finding{"power", "a synced message is gone", both}), dist.Require(t).Node(0), fillDiskqueue, verifyDiskqueue)
}
