package check

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/plural"
)

// silences are how Go and the common clients word a request that got no answer. They are matched as
// text because many clients, gRPC among them, keep no more of a cause. A match never passes a test.
var silences = []string{"deadline exceeded", "context canceled", "timeout", "timed out", "eof", "connection reset", "broken pipe", "connection closed", "closed network connection"}

// Doubtful reports whether an error that claims that an operation had no effect may be wrong about that:
// it is a timeout or a lost connection, after which the request may have arrived.
func Doubtful(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return false
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return true
	}
	text := strings.ToLower(err.Error())
	return slices.ContainsFunc(silences, func(s string) bool { return strings.Contains(text, s) })
}

// DoubtReason explains an anomaly that is gone if n doubtful operations, of which one had the error
// example, may have taken effect.
func DoubtReason(anomaly string, n int, example string) string {
	return fmt.Sprintf("the adapter wrapped history.ErrNotDone around a timeout or a lost connection in %s, which may have taken effect all the same: "+
		"return such errors as they are. The history shows %q only if they had no effect. One of the errors: %s", plural.Of(n, "operation"), anomaly, example)
}
