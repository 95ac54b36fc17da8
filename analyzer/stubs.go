package analyzer

import (
	"go/types"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/generator/vet"
)

// checkStubs reports the servers of package httptest that a test with a sweep starts in its own process.
func (c *callsPass) checkStubs() {
	sweeping := c.leadingTo(func(fn *function) bool {
		return slices.ContainsFunc(fn.edges, func(e edge) bool { return e.callee != nil && isServiceSweep(e.callee) })
	})
	notCalled := func(e *edge) bool { return e.call == nil } // it may run on a node
	for _, fn := range c.funcs {
		if !sweeping[fn] {
			continue
		}
		c.each(fn, notCalled, func(at *function, _ *edge) {
			for _, e := range at.edges {
				if e.call != nil && isTestServer(e.callee) {
					c.reportOnce(vet.OutsideServer, e.call, "a sweep cannot break calls to an httptest.Server, or hold them: pass its handler to stub.Serve")
				}
			}
		})
	}
}

// isTestServer reports whether fn, which may be nil, creates an httptest.Server.
func isTestServer(fn *types.Func) bool {
	return fn != nil && fn.Pkg().Path() == "net/http/httptest" && strings.HasPrefix(fn.Name(), "New") && strings.HasSuffix(fn.Name(), "Server")
}
