package hang

import (
	"fmt"

	"github.com/distkit/dist/internal/core/dump"
)

// What belongs to a test ends before its nodes do: first what it has deferred, then its
// cleanups, the last one first. The nodes come last, because these may still need them.
// So nodes must not need what the test has made since its Require.

// patientServers are the functions of servers that wait for those who are connected, each
// with what a test calls it.
var patientServers = map[string]string{
	"net/http/httptest.(*Server).Close":             "Close of an httptest.Server",
	"net/http.(*Server).Shutdown":                   "Shutdown of an http.Server",
	"google.golang.org/grpc.(*Server).GracefulStop": "GracefulStop of a grpc.Server",
}

// adviseServer says what to do where a test waits for a server to end, which waits for the
// test's nodes; "" if none does, by the stacks of the test process.
func adviseServer(stacks string) string {
	for function, name := range patientServers {
		if dump.IsCalled(stacks, function) {
			return fmt.Sprintf("    the test is blocked in %s, possibly on connections held by its nodes, which stop only after the test: register this function with t.Cleanup before dist.Require so that it runs after the nodes have stopped\n", name)
		}
	}
	return ""
}
