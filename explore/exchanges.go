package explore

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sweep/exchange"
)

// Exchanges checks that a service keeps an invariant when any one exchange of a request is broken. An exchange is a
// query, a command, a call to another service, or the request itself. Exchanges works for any protocol over TCP.
//
// group holds the service's nodes. The service's databases and stubs are other nodes of the same cluster. request
// sends one request to n, and waits for its result. check verifies the invariant; its calls argument holds the
// result of each call to request with that id. Both functions run in the test's process, and return errors or
// fail t. Each run has a new id of 12 lowercase letters and digits that begins with a letter, so servers need
// no reset between runs.
//
// Exchanges records a few runs without faults. Then it breaks each exchange in each of these ways, one per run:
//
//   - lost-reply, eof: the server acts, and the connection is reset, or closed.
//   - lost-request: the connection is reset before the server gets the request.
//   - kill: the server acts, and the service's node is killed and restarted.
//   - held: the request waits while a second, concurrent call serves the same id.
//   - outage, reply-outage: the request or the reply is lost, and the link stays down until the call returns.
//   - late: the connection is reset, and the request arrives after the retry.
//   - error-reply: the server refuses the request, with an error such as HTTP 503 or an SQL deadlock, if dist
//     knows the protocol.
//   - repeated-error: it also refuses the retries of the client library, until the call returns.
//   - deadlock: MySQL refuses a statement, and rolls back its transaction.
//   - partial-request, partial-reply: the connection is reset in the middle of the rows or the body.
//   - refused: the dial is refused.
//
// After an error, Exchanges retries the request with the same id, on another node and in some runs on the same one,
// until the request succeeds. Then it calls check, and sends a new request to confirm that the node has recovered.
//
// It calls t.Errorf once for each symptom, with the list of exchanges and a command that replays the failing
// exchange. It also fails the test if the scenario fails without a fault, if there are more than 200 exchanges, or if it
// could not have found a bug. That is the case if the group dials a server that is not a node, or if [Only] names a fault
// that fits none of the exchanges. If a busy machine keeps it from a verdict, the test is skipped at its end.
//
// The options are [Lease], [AllowErrors], [Before], [Except], [Started], and [Only] with the names above. Exchanges needs
// Linux, but neither root nor FUSE; [InProcess] needs no nodes. docs/services.md has an example, and docs/reference/exchanges.md the rules.
func Exchanges(t testing.TB, group *dist.Cluster,
	request func(ctx context.Context, n *dist.Node, id string) error,
	check func(ctx context.Context, id string, calls []error) error,
	opts ...Option,
) {
	t.Helper()
	sweepService(t, forExchanges, opts, onNodes(t, group, check, request), exchange.Run)
}

// AllowErrors lets a request of [Exchanges] fail permanently, as when a service refuses to repeat a payment whose
// outcome it does not know. The request is retried once, or until the [Lease] has expired, and then check decides
// whether the run passes.
func AllowErrors() Option {
	return func(o *options) { o.allowErrors = true }
}

// Before calls f before each run of [Exchanges] or [Interleavings], with the run's id and the group's first node. Nothing is
// broken or held meanwhile, so this is the place to log in, or to create what the request changes. If f fails after the
// fault of an earlier run, it is called again with a new id.
func Before(f func(ctx context.Context, n *dist.Node, id string) error) Option {
	return func(o *options) {
		if o.before != nil || f == nil {
			o.err = errors.New("the option Before is repeated, or its function is nil")
		}
		o.before = f
	}
}

// Except makes [Exchanges] or [Interleavings] leave out each exchange whose label contains one of the texts, such as
// "POST /metrics". The output of go test -v has the labels. It also allows the service to use a server that the sweep cannot
// see, if the server's IP address and port contain one of the texts, such as ":9090".
func Except(labels ...string) Option {
	return func(o *options) {
		if o.except = append(o.except, labels...); slices.Contains(labels, "") {
			o.err = errors.New("an empty text in Except would match every exchange: remove it")
		}
	}
}
