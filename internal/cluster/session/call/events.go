package call

import (
	"context"
	"iter"
	"reflect"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/manager"
)

// Events implements dist.Events.
func Events[T any](ctx context.Context, n *manager.Node) iter.Seq[T] {
	return (&emitted[T]{ctx, n}).Events
}

type emitted[T any] struct {
	ctx context.Context
	n   *manager.Node
}

// Events is a method because a function literal would appear in stack traces under the test's name.
func (e *emitted[T]) Events(yield func(T) bool) {
	for {
		body, ok := e.n.Next(e.ctx, nodeproto.TypeName(reflect.TypeFor[T]()))
		if !ok {
			return
		}
		v, err := wire.Unmarshal[T](body)
		if err != nil || !yield(v) { // decoding cannot fail: both sides run the same binary
			return
		}
	}
}
