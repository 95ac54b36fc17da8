package programs

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/distkit/dist"
)

func commandLine(context.Context, struct{}) ([]string, error) { return os.Args[1:], nil }

func variables(context.Context, struct{}) (string, error) {
	return os.Getenv("APP_COLOUR") + "," + os.Getenv("CI_TOKEN"), nil
}

// TestEnvironment logs what nodes see of two variables of the test, and what commands beside them see.
//
//dist:nodes=1 group=binary
//dist:nodes=1 program=copied
func TestEnvironment(t *testing.T) { logEnvironment(t, dist.Require(t)) }

//dist:nodes=1 group=binary
//dist:nodes=1 program=copied
func TestEnvironmentSet(t *testing.T) {
	t.Setenv("CI_TOKEN", "fake")
	logEnvironment(t, dist.Require(t))
}

// TestEnvironmentRestored runs after the cleanup of Setenv.
//
//dist:nodes=1 group=binary
//dist:nodes=1 program=copied
func TestEnvironmentRestored(t *testing.T) { logEnvironment(t, dist.Require(t)) }

func needToken(context.Context) error {
	if os.Getenv("CI_TOKEN") == "" {
		return errors.New("CI_TOKEN is not set")
	}
	return nil
}

//dist:nodes=1
func TestEnvironmentNeeded(t *testing.T) {
	if os.Getenv("NEEDS") == "" {
		t.Skip("fails on purpose: set NEEDS")
	}
	dist.Require(t).Do(t.Context(), needToken)
}

func logEnvironment(t *testing.T, c *dist.Cluster) {
	n := c.Group("binary").Node(0)
	seen, err := dist.Call(t.Context(), n, variables, struct{}{})
	check(t, err)
	t.Logf("the node sees <%s>", seen)
	for _, n := range c.Nodes() {
		out, err := n.Exec(t.Context(), "sh", "-c", `printf %s "$APP_COLOUR,$CI_TOKEN,$WHO"`)
		check(t, err)
		t.Logf("a command sees <%s>", out)
	}
	if args, err := dist.Call(t.Context(), n, commandLine, struct{}{}); !slices.Equal(args, os.Args[1:]) {
		t.Errorf("the node has the arguments %q, %v; want %q", args, err, os.Args[1:])
	}
}
