package workload

import (
	"cmp"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/check/clients"
)

// An Option changes how a workload runs. An invalid option fails the test.
type Option func(*options)

type options struct {
	driver clients.Options
	err    error
}

const maxClients = 1000

// Clients sets the number of clients, from 1 to 1000, assigned to nodes round-robin. Every third
// client of a node only reads, beginning with its second, except in [Stream] and [Lock]. Without
// this option, there are three clients per node and at least 8 in all, and each node also has two
// standby writers, which run only while its other writers are blocked.
func Clients(n int) Option {
	return func(o *options) {
		o.driver.Clients = n
		o.require(n >= 1 && n <= maxClients, "Clients(%d): pass a number from 1 to %d", n, maxClients)
	}
}

// Timeout sets the deadline of each operation. The default is one second.
func Timeout(d time.Duration) Option {
	return func(o *options) {
		o.driver.Timeout = d
		o.require(d > 0, "Timeout(%v): pass a positive duration", d)
	}
}

// Liveness sets the timeout of each recovery step in [Workload.Check]: readiness, a write and a
// read, and convergence. The final read, which fetches all data after the faults have healed, may
// go that long without progress. Liveness also bounds redelivery in a [Queue] and a trial's first
// write. The default is 30 seconds.
func Liveness(limit time.Duration) Option {
	return func(o *options) {
		o.driver.Liveness = limit
		o.require(limit > 0, "Liveness(%v): pass a positive duration", limit)
	}
}

// EveryNode requires every running node to serve a write and a read after healing. By default one
// node has to serve, and each other has to answer, if only with a follower's refusal.
func EveryNode() Option { return func(o *options) { o.driver.EveryNode = true } }

// AnyNode requires only one node to serve after healing, even if the others never answer again. It also lets the
// dial function ignore its node. With this option a deadlocked node goes unnoticed. So pass it only if followers
// leave requests unanswered or do not listen, or if the client chooses its own node.
func AnyNode() Option { return func(o *options) { o.driver.AnyNode = true } }

// NoRestart keeps [Workload.Check] from restarting nodes that are down, so the others must serve.
func NoRestart() Option { return func(o *options) { o.driver.NoRestart = true } }

// Seed seeds the clients' random choices; the operations also depend on timing. The default, or 0,
// is the test's seed (DIST_SEED).
func Seed(seed uint64) Option { return func(o *options) { o.driver.Seed = seed } }

func (o *options) require(ok bool, format string, args ...any) {
	if !ok {
		o.err = cmp.Or(o.err, fmt.Errorf(format, args...))
	}
}
