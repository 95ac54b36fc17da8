package runtime

import (
	"context"
	"fmt"
	"iter"
	"reflect"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/manager"
)

// kindOf returns a name that identifies a type in both the test and the node, which run the same binary.
func kindOf(t reflect.Type) string { return t.PkgPath() + " " + t.String() }

// Emit implements dist.Emit.
func Emit[T any](ctx context.Context, v T) error {
	l, t := node.Self(ctx), reflect.TypeFor[T]()
	err := wire.CheckType(t)
	var body []byte
	if err == nil {
		body, err = wire.Marshal(v)
	}
	if err == nil {
		err = l.Emit(ctx, nodeproto.Emission{Type: kindOf(t), Body: body})
	}
	if err != nil {
		return fmt.Errorf("emit a %v: %w", t, err)
	}
	return nil
}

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
		body, ok := e.n.Next(e.ctx, kindOf(reflect.TypeFor[T]()))
		if !ok {
			return
		}
		v, err := wire.Unmarshal[T](body)
		if err != nil || !yield(v) { // decoding cannot fail: both sides run the same binary
			return
		}
	}
}
