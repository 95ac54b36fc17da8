package call

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/runtime/manager"
)

// Profile asks a node for a profile.
func Profile(ctx context.Context, n *manager.Node, name string, d time.Duration) ([]byte, error) {
	op := fmt.Sprintf("make a %s profile of %s", name, n.Name())
	body, err := wire.Marshal(nodeproto.ProfileRequest{Name: name, For: d})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	return ask(ctx, n, op, nodeproto.MethodProfile, body)
}

// Goroutines asks a node for the stacks of its goroutines.
func Goroutines(ctx context.Context, n *manager.Node) ([]byte, error) {
	return ask(ctx, n, "ask "+n.Name()+" for its goroutines", nodeproto.MethodStacks, nil)
}

func ask(ctx context.Context, n *manager.Node, op, method string, body []byte) ([]byte, error) {
	if program := n.Program(); program != "" {
		return nil, misuse.Errorf("%s: the node runs program %s, and dist.Node can ask only nodes of the test binary; if the program serves net/http/pprof, use the command go tool distkit dump", op, program)
	}
	b, err := n.Call(ctx, op, method, body)
	if lost := (*supervisor.LostError)(nil); err == nil || errors.As(err, &lost) {
		return b, err
	}
	return nil, fmt.Errorf("%s: %w", op, err)
}
