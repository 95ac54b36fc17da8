package programs

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

// breakTwice has two tests break the same assertion, and a third none.
func breakTwice(t *testing.T, do func(*testing.T, *dist.Node)) {
	for _, name := range []string{"first", "second", "innocent"} {
		t.Run(name, func(t *testing.T) {
			if n := dist.Require(t).Node(0); name != "innocent" {
				do(t, n)
			}
		})
	}
}

//dist:nodes=1 program=kept
func TestAssertProgram(t *testing.T) {
	breakTwice(t, func(t *testing.T, n *dist.Node) { ask(t, n, "break stock") })
}

func breakOne(_ context.Context, message string) (struct{}, error) {
	Break(message)
	return struct{}{}, nil
}

//dist:nodes=1 reuse
func TestAssertBinary(t *testing.T) {
	breakTwice(t, func(t *testing.T, n *dist.Node) { dist.Call(t.Context(), n, breakOne, "stock") })
}

//dist:nodes=1 program=kv
func TestAssertRestarted(t *testing.T) {
	n := dist.Require(t).Node(0)
	ask(t, n, "break before")
	n.Kill()
	n.Restart(t.Context())
	ask(t, n, "break after")
}

//dist:nodes=1 program=kv
func TestAssertStopping(t *testing.T) { ask(t, dist.Require(t).Node(0), "break-at-exit") }
