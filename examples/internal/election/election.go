// Package election finds the leader of a Raft cluster, for explore.Role.
package election

import (
	"context"
	"time"

	"github.com/distkit/dist"
)

// A Status is what a node believes.
type Status struct {
	Term  uint64
	Leads bool
}

// Leader returns a function that finds the leader of the latest term, or nil. It asks all nodes at once, and returns
// once a majority has answered: a paused node never answers, and a deposed leader may still think that it leads.
func Leader(c *dist.Cluster, ask func(context.Context, *dist.Node) (Status, error)) func(context.Context) (*dist.Node, error) {
	type answer struct {
		Status
		node *dist.Node
		err  error
	}
	return func(ctx context.Context) (*dist.Node, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		began := time.Now()
		answers := make(chan answer, c.Size())
		for _, n := range c.Nodes() {
			go func() {
				s, err := ask(ctx, n)
				answers <- answer{s, n, err}
			}()
		}
		var latest answer
		var timeout <-chan time.Time
		answered := 0
		for range c.Size() {
			var a answer
			select {
			case a = <-answers:
			case <-timeout:
				return nil, nil
			}
			if a.err != nil {
				continue
			}
			if answered++; a.Term > latest.Term || a.Term == latest.Term && a.Leads {
				latest = a
			}
			if answered > c.Size()/2 {
				if latest.Leads {
					return latest.node, nil
				}
				timeout = time.After(time.Since(began) + 10*time.Millisecond) // the leader may be next
			}
		}
		return nil, nil
	}
}
