package stores

import (
	"context"
	"fmt"
	"testing"

	"github.com/tidwall/wal"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// bounds returns the first and last index after n steps: 18 writes, two truncations, 4 writes.
func bounds(n int) [2]uint64 {
	switch {
	case n <= 18:
		return [2]uint64{uint64(min(n, 1)), uint64(n)}
	case n == 19:
		return [2]uint64{6, 18}
	}
	return [2]uint64{6, uint64(min(n, 24) - 10)}
}

func fillWAL(ctx context.Context, _ struct{}) (struct{}, error) {
	log, err := wal.Open(dist.Self(ctx).Dir(), &wal.Options{SegmentSize: 1024})
	for n := 1; n <= 24 && err == nil; n++ {
		switch last := bounds(n)[1]; n {
		case 19:
			err = log.TruncateFront(6)
		case 20:
			err = log.TruncateBack(10)
		default:
			err = log.Write(last, fmt.Appendf(nil, "%300d", last))
		}
		if err == nil {
			explore.Ack(ctx, fmt.Sprint(n))
		}
	}
	return struct{}{}, err
}

func verifyWAL(ctx context.Context, acked []string) (struct{}, error) {
	log, err := wal.Open(dist.Self(ctx).Dir(), &wal.Options{SegmentSize: 1024})
	if err != nil {
		return struct{}{}, err
	}
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	if got, n := [2]uint64{first, last}, len(acked); got != bounds(n) && got != bounds(n+1) {
		return struct{}{}, fmt.Errorf("the log has entries %v, want %v", got, bounds(n))
	}
	return struct{}{}, nil
}

//dist:nodes=1
func TestWAL(t *testing.T) {
	finds := expect(t,
		finding{"torn", "log corrupt", both},
		finding{"power", "entries [1 18], want [6 18]", both})
	explore.Crashes(finds, dist.Require(t).Node(0), fillWAL, verifyWAL)
}
