package raft

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
)

// client is the adapter for workload.Register.
type client struct{ *dist.Node }

func (c client) Get(ctx context.Context, key string) (string, error) {
	value, err := dist.Call(ctx, c.Node, get, key)
	return value, classify(err)
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := dist.Call(ctx, c.Node, put, entry{key, value})
	return classify(err)
}

func init() { dist.RegisterErrors(raft.ErrNotLeader) }

func classify(err error) error {
	if errors.Is(err, raft.ErrNotLeader) { // unlike ErrLeadershipLost, it has not reached the log
		return fmt.Errorf("%w: %w", history.ErrNotDone, err)
	}
	return err
}

func (c client) State(ctx context.Context) (applied uint64, hash string, err error) {
	r, err := dist.Call(ctx, c.Node, inspect, struct{}{})
	return r.Applied, r.Hash, err
}
