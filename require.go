package dist

import (
	"testing"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/testlease"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

// Require returns a cluster for the test, once all of its nodes are ready. The test keeps the
// cluster until it ends, including cleanups registered after the call. A second call by the same
// test or its subtests returns the same cluster. Options that conflict with that cluster fail the
// test.
//
// If no cluster is available, Require stops the test with a diagnosis. The test is skipped if it is
// [Optional], if the configuration says so, or if distributed tests are disabled; otherwise it
// fails. Like t.FailNow, Require must be called from the goroutine running the test.
//
// When the test ends, the nodes are stopped, unless [Reuse] or the configuration keeps them for
// later tests. The test then fails if a node had a problem that went unnoticed, such as a data race
// or a crash.
//
// Require sets these attributes on tests, but not on benchmarks. go test prints them as "attr"
// actions with -json, and as "=== ATTR" lines with -v.
//
//   - dist.outcome: start, reuse, skip or fail
//   - dist.reason: the reason, in one line
//   - dist.cluster, dist.nodes: the cluster's name and size
//   - dist.program: what the nodes run, if not the test binary
//   - dist.backend: what started the nodes: process, docker or kubernetes
//   - dist.code: the diagnosis code, if there is no cluster
//   - dist.artifacts: the artifacts directory, if the test failed or artifacts are always kept
func Require(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	r, err := required(opts)
	if err != nil {
		t.Fatalf("dist.Require: %v", finding.Finding{Kind: finding.Unusable}.Text(err.Error()))
	}
	h := testlease.Require(t, r)
	faults := private.Wrap(h.Faults().Logging(fault.Log{T: h.T(), Logf: h.Logf, Fail: h.Fail}))
	c := &Cluster{held: h, tester: enter(t, h), injector: faults, nodes: make([]*Node, len(h.Nodes))}
	for i, n := range h.Nodes {
		c.nodes[i] = &Node{held: h, tester: c.tester, injector: faults, node: n, log: n.LogSource(), place: i, use: h.UseOf(n.Name())}
	}
	return c
}

// Main runs the tests of a package. A TestMain consists of this call:
//
//	func TestMain(m *testing.M) { os.Exit(dist.Main(m)) }
//
// distgen writes that TestMain for packages that have none. In a TestMain of
// your own, the call must be the first statement: nodes run the same binary, so
// they start here, too. On a node, Main does not return. If something has to be
// set up before the tests, do it in the Run method of a wrapper, and pass the
// wrapper in place of m.
//
// While no test has or awaits a cluster, dist keeps no goroutines in the test
// process, so leak checks such as goleak.VerifyNone pass as before. A test whose
// nodes are not all embedded must register its check with t.Cleanup before it calls Require: a deferred
// check runs while the test still has its cluster. The clients that dist uses for Docker and Kubernetes
// are the exception: once used, they keep goroutines until Main returns.
func Main(m interface{ Run() int }) int { return session.Main(m) }
