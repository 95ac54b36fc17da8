package dist

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/internal/text/secret"
)

// Start starts a node that is down or late, and returns when it is ready. The options are [Args], [Env] and [NoWait]:
//
//	n.Start(ctx, dist.Args("-join="+leader.Addr("raft")))
//
// The arguments and variables are added to those of the program and of [Require]. They hold through each restart, by the test, a
// schedule or a search, until the node's next Start. Other tests never get them. A node of the test binary takes no arguments: pass
// one to [Serve]. An embedded node takes no variables either.
func (n *Node) Start(ctx context.Context, opts ...Option) error {
	n.held.T().Helper()
	settings, err := n.settings(opts)
	if err != nil {
		return err
	}
	return n.apply(ctx, fault.Restart, fault.Args{Start: settings})
}

// Start is [Node.Start] for all nodes that are down or late. It starts them together, since a node may not become ready without the
// others.
func (c *Cluster) Start(ctx context.Context, opts ...Option) error {
	c.held.T().Helper()
	settings, err := c.nodes[0].settings(opts)
	if err != nil {
		return err
	}
	down := slices.DeleteFunc(c.Nodes(), (*Node).Running)
	if len(down) == 0 && len(opts) > 0 {
		return c.refuse(errors.New("start nodes with options: all nodes are running: call Stop or Kill first, or add late=N to the directive"))
	}
	errs := make([]error, len(down))
	private.Get(c).Concurrently(nodeset.Names(down), func(i int) {
		n := down[i]
		_, errs[i] = private.Get(n).Apply(ctx, fault.Op{Kind: fault.Restart, Nodes: []string{n.Name()}, Args: fault.Args{Start: settings}})
	})
	return c.tester.injected(errors.Join(errs...))
}

// NoWait makes [Node.Start] return as soon as the node's process exists, for a node that cannot become ready yet.
// To wait for it later, call [Cluster.WaitHealthy].
func NoWait() Option { return Option{noWait: true} }

// settings converts the options of a start. It fails the test if they are not valid.
func (n *Node) settings(opts []Option) (*fault.Settings, error) {
	n.held.T().Helper()
	others := slices.DeleteFunc(slices.Clone(opts), func(o Option) bool { return o.noWait })
	r, err := required(others)
	if words := needs.Format(r); err == nil && words != "" {
		err = fmt.Errorf("%s describes a cluster: put it into the directive, and pass only Args, Env and NoWait", words)
	}
	if err == nil {
		err = needs.CheckEnv(r.Env)
	}
	if err != nil {
		return nil, n.refuse(fmt.Errorf("options of Start: %w", err))
	}
	secret.Learn(r.Env...)
	secret.LearnArguments(r.Args...)
	return &fault.Settings{Args: r.Args, Env: r.Env, NoWait: len(others) < len(opts)}, nil
}

// Move gives the node new addresses, as when a pod is scheduled on another machine. A node that is running is killed first. [Node.Start]
// or [Node.Restart] brings it back with its old data.
//
// [Node.Addr] returns the new addresses at once, and nothing answers at the old ones. Each node gets them at its next start,
// through the templates in its program's arguments or from [Self]. dist does not tell running nodes: the system under test
// has to. Containers and pods cannot move.
//
// If the test declares no ports for an embedded node, its server chooses its own address. It then has to choose a new
// one, since it can no longer bind the old ones.
func (n *Node) Move() error {
	n.held.T().Helper()
	return n.apply(context.Background(), fault.Move, fault.Args{})
}

// Signal sends a signal, such as SIGHUP, to the node's first process, and does not wait for its effect. If the node exits because
// of it, call [Node.Wait], or the exit fails the test. For SIGKILL, SIGSTOP and SIGCONT, use Kill, Pause and Resume.
func (n *Node) Signal(sig syscall.Signal) error {
	n.held.T().Helper()
	return n.apply(context.Background(), fault.Signal, fault.Args{Signal: fault.SignalName(sig)})
}
