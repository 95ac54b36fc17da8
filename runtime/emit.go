package runtime

import (
	"context"
	"fmt"
	"iter"
	"reflect"

	"github.com/distkit/dist/internal/node"
	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/runtime/manager"
	"github.com/distkit/dist/runtime/wire"
)

// kindOf names a type in both processes, which are the same binary.
func kindOf(t reflect.Type) string { return t.PkgPath() + " " + t.String() }

// Emit is what dist.Emit does.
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

// Events is what dist.Events does.
func Events[T any](ctx context.Context, n *manager.Node) iter.Seq[T] {
	return (&emitted[T]{ctx, n}).Events
}

type emitted[T any] struct {
	ctx context.Context
	n   *manager.Node
}

// Events is no function literal, whose name in stacks would be that of the test.
func (e *emitted[T]) Events(yield func(T) bool) {
	for {
		body, ok := e.n.Next(e.ctx, kindOf(reflect.TypeFor[T]()))
		if !ok {
			return
		}
		v, err := wire.Unmarshal[T](body)
		if err != nil || !yield(v) { // both sides are the same binary, and what one has encoded the other decodes
			return
		}
	}
}
