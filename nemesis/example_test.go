package nemesis_test

import (
	"context"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
)

// Each round injects one of the faults, holds it until a write has succeeded, and undoes it.
func ExampleRun() {
	var (
		t   *testing.T
		c   *dist.Cluster               // dist.Require(t), with five nodes
		put func(context.Context) error // retries a write until some node accepts it
	)
	err := nemesis.Run(t, c, nemesis.Options{Rounds: 10, During: put},
		nemesis.Kill(nemesis.Minority),
		nemesis.Pause(nemesis.Any),
		nemesis.Halves(),
	)
	if err != nil {
		t.Fatal(err)
	}
}

// Each round isolates the current leader and kills another node.
func ExampleWho() {
	var (
		t      *testing.T
		c      *dist.Cluster                             // dist.Require(t), with five nodes
		leader func(context.Context) (*dist.Node, error) // asks your system
	)
	fault := nemesis.Together(nemesis.Isolate(nemesis.Who(leader)), nemesis.Kill(nemesis.Any))
	if err := nemesis.Run(t, c, nemesis.Options{Rounds: 5}, fault); err != nil {
		t.Fatal(err)
	}
}

// A custom fault can be mixed with the built-in ones.
func ExampleFaultFunc() {
	var (
		t       *testing.T
		c       *dist.Cluster                           // dist.Require(t)
		compact func(context.Context, *dist.Node) error // an admin command of your system
	)
	compaction := nemesis.FaultFunc(func(s *nemesis.Scene) (nemesis.Strike, error) {
		nodes := s.Free()
		n := nodes[s.Rand.IntN(len(nodes))] // s.Rand follows the schedule's seed
		s.Take(n)
		return nemesis.Strike{
			Name: "compact " + n.Name(),
			Do:   func(ctx context.Context) error { return compact(ctx, n) },
		}, nil
	})
	if err := nemesis.Run(t, c, nemesis.Options{Rounds: 10}, compaction, nemesis.Kill(nemesis.Any)); err != nil {
		t.Fatal(err)
	}
}
