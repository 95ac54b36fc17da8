package check

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/plural"
)

// silences are the phrases that Go and common clients use for a request that got no response. They are matched as
// text because many clients, including gRPC, keep only the text of a cause. A match never makes a test pass.
var silences = []string{"deadline exceeded", "context canceled", "timeout", "timed out", "eof", "connection reset", "broken pipe", "connection closed", "closed network connection"}

// Doubtful reports whether an error may be wrong in claiming that its operation had no effect. That is so for a
// timeout or a lost connection, because the request may have arrived.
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

// DoubtReason explains an anomaly that disappears if n doubtful operations may have taken effect. example is the
// error of one of those operations.
func DoubtReason(anomaly string, n int, example string) string {
	return fmt.Sprintf("the adapter wrapped history.ErrNotDone around a timeout or a lost connection in %s, which may have taken effect all the same: "+
		"return such errors as they are. The history shows %q only if they had no effect. One of the errors: %s", plural.Of(n, "operation"), anomaly, example)
}
