package call

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/core/calls"
	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/node/functions"
	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
	"github.com/distkit/dist/runtime/wire"
)

// Mistake marks the error of a call that was not made because dist was used wrongly, and keeps its text.
// A diagnosis stays as it is, since callers assert its type, and its code tells.
func Mistake(err error) error {
	if IsMistake(err) {
		return err
	}
	return mistake{err}
}

type mistake struct{ error }

func (m mistake) Unwrap() error { return m.error }

// IsMistake reports whether a call was not made, on one of its nodes, because dist was used wrongly.
func IsMistake(err error) bool {
	d, ok := errors.AsType[*diagnostics.Diagnosis](err)
	return ok && strings.HasPrefix(string(d.Code), "DIST-USE-") || errors.As(err, new(mistake))
}

// One runs a function of the table on a node.
func One[In, Out any](ctx context.Context, n *manager.Node, f *functions.Function, in In) (Out, error) {
	var zero Out
	op := "call " + stack.ShortName(f.Name) + " on " + n.Name()
	body, err := wire.Marshal(in)
	if err != nil {
		return zero, Mistake(fmt.Errorf("%s: encode the argument: %w", op, err))
	}
	result, err := n.Call(ctx, op, nodeproto.MethodFunc+f.Name, body)
	if err != nil {
		if n.Program() != "" {
			return zero, Mistake(fmt.Errorf("%s: %w", op, err))
		}
		lost, told := (*supervisor.LostError)(nil), (*diagnostics.Diagnosis)(nil)
		if errors.As(err, &lost) || errors.As(err, &told) {
			return zero, err // says what was called, and where
		}
		return zero, fmt.Errorf("%s: %w", op, err)
	}
	out, err := wire.Unmarshal[Out](result)
	if err != nil {
		return zero, fmt.Errorf("%s: decode the result: %w", op, err)
	}
	return out, nil
}

// All runs a function of the table on several nodes at once.
func All[In, Out any](ctx context.Context, nodes []*manager.Node, f *functions.Function, in In) ([]Out, error) {
	outs, errs, names := make([]Out, len(nodes)), make([]error, len(nodes)), make([]string, len(nodes))
	ctx = calls.WithStep(ctx)
	var wg sync.WaitGroup
	for i, n := range nodes {
		names[i] = n.Name()
		wg.Go(func() {
			outs[i], errs[i] = One[In, Out](ctx, n, f, in)
			if lost, ok := errors.AsType[*supervisor.LostError](errs[i]); ok && lost.Diagnosis == nil && n.HasLeft() {
				errs[i] = nil // the test has let it go, and ended it
			}
		})
	}
	wg.Wait()
	return outs, foldCalls(names, errs)
}
