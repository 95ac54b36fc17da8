package call

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// Mistake marks the error of a call that was not made because dist was used wrongly. A diagnosis of misuse is
// returned unchanged, since callers assert its type, and its code already marks it as a mistake.
func Mistake(err error) error {
	if IsMistake(err) {
		return err
	}
	return mistake{misuse.Mark(err)}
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
	result, err := send(ctx, n, op, nodeproto.MethodFunc+f.Name, in)
	if err != nil {
		return zero, err
	}
	out, err := wire.Unmarshal[Out](result)
	if err != nil {
		return zero, fmt.Errorf("%s: decode the result: %w", op, err)
	}
	return out, nil
}

func send[In any](ctx context.Context, n *manager.Node, op, method string, in In) ([]byte, error) {
	body, err := wire.Marshal(in)
	if err != nil {
		return nil, Mistake(fmt.Errorf("%s: encode the argument: %w", op, err))
	}
	if n.IsEmbedded() { // its lease may let dist rest
		standby.Hold()
		defer standby.Release()
	}
	result, err := n.Call(ctx, op, method, body)
	switch {
	case err == nil:
		return result, nil
	case n.Program() != "":
		return nil, Mistake(fmt.Errorf("%s: %w", op, err))
	case errors.Is(err, nodeproto.ErrMisuse):
		return nil, fmt.Errorf("%s: %w", op, &misusePanic{wire.PanicError{Value: misuse.Mark(err).Error()}})
	case errors.As(err, new(*supervisor.LostError)), errors.As(err, new(*diagnostics.Diagnosis)):
		return nil, err // the error already says what was called, and where
	}
	return nil, fmt.Errorf("%s: %w", op, err)
}

// A misusePanic is a panic that dist itself has raised on a node. It needs no stack trace.
type misusePanic struct{ wire.PanicError }

func (m *misusePanic) Error() string { return m.Value }
func (m *misusePanic) Unwrap() error { return &m.PanicError }

// IsMisuse reports whether a function has asked its node for something that the test has not declared.
func IsMisuse(err error) bool { return errors.As(err, new(*misusePanic)) }

// Serve starts a function of the table on several nodes at once, and returns when they listen.
func Serve[In any](ctx context.Context, nodes []*manager.Node, f *functions.Function, in In) error {
	return each(nodes, func(_ int, n *manager.Node) error {
		_, err := send(ctx, n, "run "+stack.ShortName(f.Name)+" on "+n.Name(), nodeproto.MethodServe+f.Name, in)
		return err
	})
}

// All runs a function of the table on several nodes at once.
func All[In, Out any](ctx context.Context, nodes []*manager.Node, f *functions.Function, in In) ([]Out, error) {
	outs := make([]Out, len(nodes))
	ctx = control.WithStep(ctx)
	return outs, each(nodes, func(i int, n *manager.Node) (err error) {
		outs[i], err = One[In, Out](ctx, n, f, in)
		if lost, ok := errors.AsType[*supervisor.LostError](err); ok && lost.Diagnosis == nil && n.HasLeft() {
			return nil // the test has called Leave for the node, and then terminated it
		}
		return err
	})
}

// each calls f for all nodes at once, and folds their errors.
func each(nodes []*manager.Node, f func(int, *manager.Node) error) error {
	errs, names := make([]error, len(nodes)), make([]string, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		names[i] = n.Name()
		wg.Go(func() { errs[i] = f(i, n) })
	}
	wg.Wait()
	return foldCalls(names, errs)
}
