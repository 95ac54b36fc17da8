package watchdog

import (
	"fmt"

	"github.com/distkit/dist/internal/cluster/dump"
)

// A test's resources are released before its nodes stop: first its deferred calls run, then its cleanups, in reverse order. The
// nodes stop last, because those functions may still need them. So nodes must not depend on anything that the test has created
// since its Require.

// patientServers maps the shutdown functions that wait for a server's connected clients to their descriptions.
var patientServers = map[string]string{
	"net/http/httptest.(*Server).Close":             "Close of an httptest.Server",
	"net/http.(*Server).Shutdown":                   "Shutdown of an http.Server",
	"google.golang.org/grpc.(*Server).GracefulStop": "GracefulStop of a grpc.Server",
}

// adviseServer returns advice if the stacks of the test process show that a test is waiting for a server to shut down, while the
// server may be waiting for the test's nodes; otherwise "".
func adviseServer(stacks string) string {
	for function, name := range patientServers {
		if dump.IsCalled(stacks, function) {
			return fmt.Sprintf("    the test is blocked in %s, possibly on connections held by its nodes, which stop only after the test: register this function with t.Cleanup before dist.Require so that it runs after the nodes have stopped\n", name)
		}
	}
	return ""
}
