package nodeside

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
)

// Variables.

var (
	peers   []string
	config  struct{ Name string }
	count   atomic.Int64
	leader  string
	server  *int
	both    int
	flagged int
	wrapped int
	later   int
	local   int
)

func start(ctx context.Context, in int) (int, error) {
	leader = "node-1"
	server = new(int)
	both++
	return len(peers) + flagged + wrapped + later + wait() + name(ctx), nil
}

func name(context.Context) int { return len(config.Name) + int(count.Load()) }

func use(ctx context.Context, in int) (int, error) { return *server + both, nil }

func alsoHere(ctx context.Context, in int) (int, error) {
	local++
	return local, nil
}

func init() { flagged = 1 }

func TestVariables(t *testing.T) {
	n := dist.Require(t).Node(0)
	peers = []string{"a"} // want `start runs on nodes and does not see the peers that this process sets: pass it in the argument`
	config.Name = "x"     // want `start runs on nodes and does not see the config that this process sets`
	count.Store(1)        // want `start runs on nodes and does not see the count that this process sets`
	flagged = 2           // init sets it, too
	patience = 1          // a setting of the program
	both = 1
	setLater()
	dist.Call(t.Context(), n, start, 1)
	dist.Call(t.Context(), n, use, 1)
	later = 3
	if leader != "node-1" { // want `leader is set by start, on nodes, and never in this process: return it in the result`
		t.Error(both)
	}
	call(n, set)

	alsoHere(t.Context(), 1)
	dist.Call(t.Context(), n, alsoHere, 1)
	t.Log(local)
}

func setLater() {}

func TestByHelper(t *testing.T) {
	n := dist.Require(t).Node(0)
	configure() // want `start runs on nodes and does not see the peers that this process sets`
	dist.Call(t.Context(), n, start, 1)
}

func configure() { peers = nil }

func set(ctx context.Context, in int) (int, error) {
	wrapped = in
	return 0, nil
}

func call(n *dist.Node, fn func(context.Context, int) (int, error)) {
	dist.Call(context.Background(), n, fn, 1)
}

// Tests on nodes.

var tt *testing.T

func logs(ctx context.Context, in int) (int, error) {
	tt.Log("here") // want `logs runs on nodes, where there is no test in tt: use dist.T\(ctx\)`
	logMore()      // want `logs runs on nodes, where there is no test in tt \(by way of logMore\)`
	return 0, nil
}

func logMore() { tt.Log("there") }

var nodeT testing.TB

func logsItself(ctx context.Context, in int) (int, error) {
	nodeT = dist.T(ctx)
	nodeT.Log("here")
	return 0, nil
}

func requires(ctx context.Context, in int) (int, error) { // want requires:"requires"
	dist.Require(nil) // want `dist.Require in requires, which runs on nodes: a cluster belongs to a test`
	return 0, nil
}

func takes(ctx context.Context, t *testing.T) (int, error) { return 0, nil }

func TestTests(t *testing.T) {
	n := dist.Require(t).Node(0)
	tt = t // want `logs runs on nodes and does not see the tt that this process sets`
	dist.Call(t.Context(), n, logs, 1)
	dist.Call(t.Context(), n, logsItself, 1)
	dist.Call(t.Context(), n, requires, 1)
	dist.Call(t.Context(), n, takes, t) // want `argument of type \*testing.T cannot be sent to another process: it is a test, which exists only in its own process: a function on a node uses dist.T\(ctx\)`
}
