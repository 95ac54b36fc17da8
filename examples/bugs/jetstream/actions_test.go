package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// actions are an operator's maintenance tasks. None may lose a message, even with one replica: every write is
// synced, and no action is combined with disk damage.
var actions = map[string]func(context.Context, *dist.Node) error{
	"step-down": func(ctx context.Context, n *dist.Node) error {
		return request(ctx, n, "STREAM.LEADER.STEPDOWN."+stream, nil, nil)
	},
	"meta-step-down": func(ctx context.Context, n *dist.Node) error {
		return request(ctx, n, "META.LEADER.STEPDOWN", nil, nil, nats.UserInfo("operator", "operator"))
	},
	"scale":       func(ctx context.Context, n *dist.Node) error { return scaleDown(ctx, n, 1) },
	"remove-peer": removePeer,
}

var allActions = strings.Join(slices.Sorted(maps.Keys(actions)), ",")

// scaleDown reduces the stream's replicas until the step ends. It needs a leader: without one, scaling down is the
// way to give up on a lost quorum, and may keep a replica that lags.
func scaleDown(ctx context.Context, n *dist.Node, replicas int) error {
	info, err := ledStream(ctx, n)
	if err != nil {
		return err
	}
	scale := func(ctx context.Context, replicas int) error {
		info.Config.Replicas = replicas
		if err := request(ctx, n, "STREAM.UPDATE."+stream, info.Config, nil); err != nil {
			return err
		}
		return settle(ctx, n, replicas)
	}
	explore.Undo(ctx, func(ctx context.Context) error { return scale(ctx, 3) })
	return scale(ctx, replicas)
}

// removePeer replaces one of two replicas with the third server: with three replicas, no server would be spare.
// Both replicas have every acknowledged message, so either may go. It removes n's replica, if n has one.
func removePeer(ctx context.Context, n *dist.Node) error {
	if err := scaleDown(ctx, n, 2); err != nil {
		return err
	}
	info, err := ledStream(ctx, n)
	if err != nil {
		return err
	}
	peer := info.Cluster.Leader
	if r := info.Cluster.Replicas; peer != n.Name() && len(r) > 0 {
		peer = r[0].Name
	}
	return request(ctx, n, "STREAM.PEER.REMOVE."+stream, map[string]string{"peer": peer}, nil)
}

// settle waits briefly until the stream has the given number of replicas.
func settle(ctx context.Context, n *dist.Node, replicas int) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for tick := time.Tick(50 * time.Millisecond); ; <-tick {
		info, err := ledStream(ctx, n)
		if err == nil && (1+len(info.Cluster.Replicas) != replicas || info.Cluster.Desired != nil) {
			err = fmt.Errorf("the stream has %d replicas, want %d; pending change: %s", 1+len(info.Cluster.Replicas), replicas, info.Cluster.Desired)
		}
		if deadline, _ := ctx.Deadline(); err == nil || ctx.Err() != nil || time.Until(deadline) < 200*time.Millisecond {
			return err
		}
	}
}

type streamInfo struct {
	Config  jetstream.StreamConfig
	Cluster struct {
		jetstream.ClusterInfo
		Desired json.RawMessage `json:"desired"` // since 2.15, while the replicas change; without the tag, ClusterInfo gets it
	}
}

// ledStream returns what the stream's leader says of it.
func ledStream(ctx context.Context, n *dist.Node) (info streamInfo, err error) {
	if err = request(ctx, n, "STREAM.INFO."+stream, nil, &info); err == nil && info.Cluster.Leader == "" {
		err = errors.New("the stream has no leader")
	}
	return info, err
}

// request calls JetStream's API by way of n. Both in and out may be nil.
func request(ctx context.Context, n *dist.Node, subject string, in, out any, options ...nats.Option) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // without a leader there is no answer
	defer cancel()
	c, err := dial(n, options...)
	if err != nil {
		return err
	}
	defer c.Close()
	var body []byte
	if in != nil {
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	m, err := c.js.Conn().RequestWithContext(ctx, "$JS.API."+subject, body)
	if err != nil {
		return fmt.Errorf("%s: %w", subject, err)
	}
	var answer struct{ Error *jetstream.APIError }
	if err := json.Unmarshal(m.Data, &answer); err != nil || answer.Error == nil && out == nil {
		return err
	} else if answer.Error != nil {
		return fmt.Errorf("%s: %w", subject, answer.Error)
	}
	return json.Unmarshal(m.Data, out)
}
