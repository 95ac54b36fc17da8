package explore

import (
	"context"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sweep/exchange"
)

// Interleavings checks that a service keeps an invariant when two requests race, as two bookings do for the last seat. It runs
// them against the real servers, and forces one order of their exchanges after another. An exchange is a query, a command or a
// call to another service, as for [Exchanges].
//
// group holds the service's nodes, and should have two: the function first gets one node and the function second gets the
// other, which tells their exchanges apart. Each function sends one request to n, and waits for its result. Both get the
// same id, which is new in each run, and names what they compete for. check verifies the invariant; calls[0] is the result
// of first, and calls[1] that of second. All three run in the test's process, and return errors or fail t.
//
// The two serial orders run first. They have to pass, and each request has to succeed in one of them. Then come all orders in
// which one request is held at an exchange while the other runs, and all in which control passes from one request to the
// other twice. If the running request waits for a lock, or polls for one, the other goes on. Last, every pair of writes that
// may race inside their server is released together, 50 times. Nothing is broken or retried. A request that returns an error
// does not fail the test, since a correct service may refuse the loser: check decides.
//
// Interleavings calls t.Errorf once for each symptom, with the simplest order that shows it, and a command that replays that. It
// also fails the test if nothing could be interleaved, if neither request changes any data, or if a request has more than 200
// exchanges. It tries up to 2,000 orders. If it cannot force one, or no CPU is idle for the writes that it releases together, the
// test is skipped at its end.
//
// The options are [Before], [Lease] and [Except]. Interleavings needs Linux, but no root; [InProcess] needs no nodes.
// docs/services.md has an example, and
// docs/reference/interleavings.md the rules. Bounding the switches is the idea of CHESS (Musuvathi and Qadeer, PLDI 2007).
func Interleavings(t testing.TB, group *dist.Cluster,
	first, second func(ctx context.Context, n *dist.Node, id string) error,
	check func(ctx context.Context, id string, calls []error) error,
	opts ...Option,
) {
	t.Helper()
	sweepService(t, forInterleavings, opts, onNodes(t, group, check, first, second), exchange.Interleave)
}
