package kv

import (
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

func dial(n *dist.Node) (workload.RegisterClient, error) { return client{n}, nil }

//dist:nodes=3 ports=http
func TestWorkload(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	w := workload.Register(t, c, dial)
	nemesis.Run(t, c, nemesis.Options{Rounds: 3}, nemesis.Halves(), nemesis.Pause(nemesis.Any))
	w.Check()
}
