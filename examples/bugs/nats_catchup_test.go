package bugs

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// A replica whose log ends in entries that were never committed deletes only the last of them when a catch-up does not
// match. It then cancels the catch-up, and asks again at a later message from the leader. If the stream is idle, that is a
// heartbeat, so each entry takes at least a second.
//
// In the control, the leader gets no messages while it is cut off.
//
//dist:nodes=3 program=nats-2_15_3
//dist:nodes=3 program=nats-2_15_3 group=control
func TestNATSSlowRollback(t *testing.T) {
	const messages, timeout = 60, 30 * time.Second
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		old := c.Node(0)
		js := dialJetStream(t, old)
		fillStream(t, js, "orders", 1)
		leadStream(t, js, "orders", old)
		publish(t, js)
		c.Links([]*dist.Node{old}, c.Nodes()[1:]).Both().Sever() // a cut would deliver the new entries later, in order
		if !strings.HasPrefix(old.Name(), "control") {
			for range messages { // one at a time, or they would share an entry
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
				_, err := js.Publish(ctx, "orders", []byte("a lost order"))
				cancel()
				if !errors.Is(err, context.DeadlineExceeded) {
					t.Fatalf("a leader without a quorum has answered: %v", err)
				}
			}
		}
		var last uint64
		majority := dialJetStream(t, c.Node(1))
		for range messages {
			last = publish(t, majority)
		}
		c.Heal()
		var seen symptom
		end := time.Now().Add(timeout)
		dist.Eventually(t, 2*timeout, func(t testing.TB) {
			if has := jsz(t, old).Messages; has < last && time.Now().After(end) {
				seen = symptomf("%v after healing, the former leader has %d of %d messages", timeout, has, last)
			} else if has < last {
				t.Fatalf("%s has %d of %d messages", old.Name(), has, last)
			}
		})
		return seen
	})
}
