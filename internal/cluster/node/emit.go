package node

import (
	"context"
	"fmt"
	"reflect"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
)

// Emit implements dist.Emit.
func Emit[T any](ctx context.Context, v T) error {
	l, t := Self(ctx), reflect.TypeFor[T]()
	err := wire.CheckType(t)
	var body []byte
	if err == nil {
		body, err = wire.Marshal(v)
	}
	if err == nil {
		err = l.Emit(ctx, nodeproto.Emission{Type: nodeproto.TypeName(t), Body: body})
	}
	if err != nil {
		return fmt.Errorf("emit a %v: %w", t, err)
	}
	return nil
}
