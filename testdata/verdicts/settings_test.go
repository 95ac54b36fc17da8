package verdicts

import (
	"context"
	"os"
	"testing"

	"github.com/distkit/dist"
)

func getenv(_ context.Context, name string) (string, error) { return os.Getenv(name), nil }

//dist:nodes=1 shared
func TestSharedNodesHaveTheTestsVariables(t *testing.T) {
	for _, want := range []string{"first", "", "second", "first"} {
		t.Run(want, func(t *testing.T) {
			if want != "" {
				t.Setenv("VERDICTS_MODE", want)
			}
			if got, err := dist.Call(t.Context(), dist.Require(t).Node(0), getenv, "VERDICTS_MODE"); got != want {
				t.Errorf("the node has %q (%v), want %q", got, err, want)
			}
		})
	}
}

func wantMode(t *testing.T, c *dist.Cluster) {
	t.Helper()
	if got, err := c.Node(0).ReadFile(t.Context(), "mode"); string(got) != "replica" {
		t.Errorf("the server runs as %q (%v), want replica", got, err)
	}
}

//dist:nodes=1 program=operand
func TestFlagBeforeOperand(t *testing.T) { wantMode(t, dist.Require(t, dist.Args("-mode=replica"))) }

//dist:nodes=1 program=subcommand
func TestFlagAfterSubcommand(t *testing.T) { wantMode(t, dist.Require(t, dist.Args("-role=replica"))) }
