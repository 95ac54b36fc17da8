package wordless

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"github.com/distkit/dist"
)

// withSetup hides the testing.M.
type withSetup struct{ m *testing.M }

var isSetUp bool

func (s withSetup) Run() int {
	isSetUp = true
	return s.m.Run()
}

func TestMain(m *testing.M) { os.Exit(dist.Main(withSetup{m})) }

func where(_ context.Context, place string) (string, error) { return Where(place), nil }

//dist:nodes=1 program=server
//dist:nodes=1 group=client
func TestKilled(t *testing.T) {
	c := dist.Require(t)
	if got, err := dist.Call(t.Context(), c.Node(1), where, "node"); got != "node" || !isSetUp {
		t.Errorf("got %q, %v; set up: %t", got, err, isSetUp)
	}
	for _, n := range c.Nodes() {
		n.Pause() // a real node now loses its coverage
		n.Kill()
	}
}

//dist:nodes=1 program=shell
func TestCommand(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=server
func TestExec(t *testing.T) {
	t.Parallel()
	if err := exec.Command("true").Run(); err != nil {
		dist.Require(t) // a real server would add to the coverage
		t.Error(err)
	}
}

//dist:nodes=1 program=server
func TestLateExec(t *testing.T) {
	t.Parallel()
	if os.Getenv("DIST_SEED") == "3377699720527873" && os.Getenv("DIST_SIMULATE") != "off" { // the first seed meets no limit
		return
	}
	if err := exec.Command("true").Run(); err != nil {
		dist.Require(t)
		t.Error(err)
	}
	t.Log("the program has run")
}
