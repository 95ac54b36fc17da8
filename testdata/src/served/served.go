// Package served is a helper package that uses Serve and Do.
package served

import (
	"context"

	"github.com/distkit/dist"
)

func serve(context.Context) error { return nil }

func known(context.Context) error { return nil } // want known:"registered"

func with(context.Context, chan int) error { return nil }

func init() { dist.RegisterFunc(known) }

func Start(ctx context.Context, c *dist.Cluster) {
	c.Serve(ctx, known)
	c.Serve(ctx, serve)           // want `serve is given to dist.Serve outside a test file`
	dist.Serve(ctx, c, with, nil) // want `with is given to dist.Serve outside a test file` `argument of type chan int`
}

func Check(ctx context.Context, n *dist.Node) { // want Check:"serves values"
	n.Do(ctx, func(context.Context) error { return nil }) // want `function literal given to dist.Do: .* add the word embedded`
}
