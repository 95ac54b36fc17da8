// Package plain has tests without a cluster, which look for leaks, between all kinds of distributed tests.
package plain

//go:generate go run github.com/distkit/dist/cmd/distgen

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/sys/standby"
)

func TestMain(m *testing.M) { os.Exit(dist.Main(verified{m})) }

type verified struct{ *testing.M }

func (m verified) Run() (code int) {
	goleak.VerifyTestMain(m.M, goleak.Cleanup(func(c int) { code = c }))
	return code
}

func args(context.Context, struct{}) ([]string, error) { return os.Args, nil }

// call uses a cluster, and returns its first node.
func call(t testing.TB) *dist.Node {
	n := dist.Require(t).Node(0)
	if got, err := dist.Call(t.Context(), n, args, struct{}{}); err != nil || got[0] != os.Args[0] {
		t.Errorf("the node has the arguments %q, %v", got, err)
	}
	return n
}

// dial leaves a connection to a cluster's first node open until the test ends, and returns the node.
func dial(t *testing.T) *dist.Node {
	n := dist.Require(t).Node(0)
	c, err := net.Dial("tcp", n.Addr("kv"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return n
}

// dist has prepared for the first cluster by now.
func TestFirst(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	os.Args = []string{"changed"}
	t.Setenv("TMPDIR", t.TempDir())
	goleak.VerifyNone(t)
}

// It lasts until all that dist starts with a delay is there.
//
//dist:nodes=3
func TestLong(t *testing.T) {
	call(t)
	time.Sleep(150 * time.Millisecond)
}

func TestAfterLong(t *testing.T) { goleak.VerifyNone(t) }

//dist:nodes=1 reuse
func TestReuse(t *testing.T) { call(t) }

func TestAfterReuse(t *testing.T) { goleak.VerifyNone(t) }

//dist:nodes=1 reuse
func TestReuseAgain(t *testing.T) { call(t) }

func serve(ctx context.Context) error {
	if _, err := dist.Self(ctx).Listen("kv"); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

//dist:nodes=2 ports=kv
func TestLinks(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	c.Isolate(dial(t))
}

func TestAfterLinks(t *testing.T) { goleak.VerifyNone(t) }

//dist:nodes=2 program=kv
func TestProgram(t *testing.T) { dial(t) }

func TestAfterProgram(t *testing.T) { goleak.VerifyNone(t) }

//dist:nodes=2 program=kv
func TestProgramKilled(t *testing.T) { dial(t).Kill() }

func TestAfterProgramKilled(t *testing.T) { goleak.VerifyNone(t) }

//dist:nodes=2 program=kv
func TestProgramLinks(t *testing.T) { dist.Require(t).Isolate(dial(t)) }

func TestAfterProgramLinks(t *testing.T) { goleak.VerifyNone(t) }

// An engine that a test has made itself knows nothing of leases.
func TestOwnEngine(t *testing.T) {
	e := process.New()
	if _, err := e.Root(); err != nil || standby.Idle() {
		t.Errorf("its nodes would be served from standby: %v", err)
	}
	if e.Close(); !standby.Idle() {
		t.Error("standby does not resume")
	}
}

//dist:nodes=1
func TestSearch(t *testing.T) { explore.Run(t, func(t *explore.T) { call(t) }) }

func TestAfterSearch(t *testing.T) { goleak.VerifyNone(t) }

//dist:nodes=1
func TestOwnCheck(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	call(t)
}
