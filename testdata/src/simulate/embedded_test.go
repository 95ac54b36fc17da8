package simulate

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

func embed(t *testing.T) { // want embed:"requires"
	dist.Require(t).Node(0).Embed(t.Context(), func(context.Context) error { return nil })
}

//dist:nodes=3 embedded
func TestEmbedded(t *testing.T) { embed(t) }

func TestEmbeddedByOption(t *testing.T) {
	dist.Require(t, dist.Nodes(3), dist.Embedded()).Node(0).Run(t.Context(), func(context.Context) error { return nil })
}

//dist:nodes=3
func TestProcesses(t *testing.T) { embed(t) } // want `TestProcesses needs embedded nodes, as Embed does, but its nodes are processes: add the word embedded`
