package stores

import (
	"context"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// Five entries fill a segment.
func openRaftWAL(ctx context.Context) (*raftwal.WAL, error) {
	return raftwal.Open(dist.Self(ctx).Dir(), raftwal.WithSegmentSize(4096))
}

func appendEntry(log *raftwal.WAL, index uint64) error {
	return log.StoreLog(&raft.Log{Index: index, Term: 1, Data: fmt.Appendf(nil, "%800d", index)})
}

func fillRaftWAL(ctx context.Context, _ struct{}) (struct{}, error) {
	log, err := openRaftWAL(ctx)
	for index := uint64(1); index <= 12 && err == nil; index++ {
		if err = appendEntry(log, index); err == nil {
			explore.Ack(ctx, fmt.Sprint(index))
		}
	}
	return struct{}{}, err
}

func verifyRaftWAL(ctx context.Context, acked []string) (struct{}, error) {
	log, err := openRaftWAL(ctx)
	if err != nil {
		return struct{}{}, fmt.Errorf("open: %w", err)
	}
	last, err := log.LastIndex()
	if err != nil || last < uint64(len(acked)) {
		return struct{}{}, fmt.Errorf("the log ends at %d of %d: %v", last, len(acked), err)
	}
	// A readable log may still be unable to append.
	return struct{}{}, appendEntry(log, last+1)
}

//dist:nodes=1
func TestRaftWAL(t *testing.T) {
	explore.Crashes(expect(t, finding{"kill", "segment is sealed", both}), dist.Require(t).Node(0), fillRaftWAL, verifyRaftWAL)
}
