package bugs

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/distkit/dist"
)

// A leader that resumes from a pause finds its leases expired, although its successor has renewed them. Since the fix
// for this report it first checks that it still leads, but it skips that check if its raft loop has just ticked.
//
// The control pauses a follower.
//
//dist:nodes=3 program=etcd-3_7_3
//dist:nodes=3 program=etcd-3_7_3 group=control
func TestEtcd15247(t *testing.T) {
	const ttl = 2 * time.Second
	reproduce(t, 80, func(t *testing.T, c *dist.Cluster) symptom {
		nodes := leaderAndFollowers(t, c)
		paused, client := nodes[0], dial(t, nodes[1])
		if strings.HasPrefix(paused.Name(), "control") {
			paused = nodes[2]
		}
		renewed := time.Now() // when the last successful request was sent
		lease, err := client.Grant(t.Context(), int64(ttl/time.Second))
		if err != nil {
			t.Fatal(err)
		}
		keepAlive := func(d time.Duration) symptom {
			ticks := time.Tick(50 * time.Millisecond)
			for end := time.Now().Add(d); time.Now().Before(end); <-ticks {
				sent := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), 250*time.Millisecond)
				_, err := client.KeepAliveOnce(ctx, lease.ID)
				cancel()
				if age := time.Since(renewed); err == nil {
					renewed = sent
				} else if errors.Is(err, rpctypes.ErrLeaseNotFound) && age < ttl {
					return symptomf("a lease of %v is gone %v after its renewal", ttl, age.Round(time.Millisecond))
				}
			}
			return ""
		}
		paused.Pause()
		if seen := keepAlive(ttl + ttl/4); seen != "" {
			t.Fatalf("during the pause, %s", seen)
		}
		paused.Resume()
		return keepAlive(ttl / 4)
	})
}
