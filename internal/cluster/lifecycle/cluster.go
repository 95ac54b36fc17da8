// Package lifecycle manages a set of nodes as a cluster: it starts their groups in order, resets and
// repairs them between leases, and executes the operations of a lease. Package pool decides which
// test gets a cluster.
package lifecycle

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/runner"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/cluster/witness"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/secret"
)

// A Cluster is a fixed set of nodes. Its exported fields are set before Place, and do not change. The methods that start or stop
// all nodes must not overlap; the others are safe for concurrent use.
type Cluster struct {
	ID       string
	Dir      string // for the directories of its nodes, and the logs of programs
	Request  *lease.Request
	Built    []*program.Executable // by group
	Recorder *lease.Recorder
	Retired  context.Context // done when the cluster must stop, which cancels operations on its nodes
	Host     *placement.Host

	placement *placement.Placement
	groups    []*group
	nodes     []*node                     // of all groups
	hub       atomic.Pointer[control.Hub] // of the latest lease; nil if no group runs the test binary
	witness   lease.Witness               // of starts and stops outside a lease
	peers     atomic.Pointer[peers]
	spoiled   atomic.Bool
	// isIdleBinary is set while nodes of the test binary run that no lease is going to end.
	isIdleBinary atomic.Bool
	tries        atomic.Int64 // counts the beginnings and ends of the starts by leases, to order them

	mu      sync.Mutex
	crashes []lease.Problem // see TakeCrashes
}

// Place gives the nodes their addresses and directories, but starts none. Unless it fails, the caller must Remove the cluster.
func (c *Cluster) Place(ctx context.Context) error {
	r := c.Request
	secret.Learn(r.Env...) // the request may come from another process
	for _, g := range r.Groups {
		if g.Program != nil {
			g.Program.LearnSecrets()
		}
	}
	if r.Pods != nil || r.Containers() > 0 { // no local process will start the guard
		c.Host.Guard()
	}
	c.witness = witness.For(r)
	var populated atomic.Bool
	var err error
	c.placement, err = c.Host.Place(ctx, placement.Cluster{ID: c.ID, Request: r, Built: c.Built, PIDs: func() []int {
		pids := make([]int, r.Size())
		if populated.Load() {
			for i, n := range c.nodes {
				pids[i] = n.supervisor.PID()
			}
		}
		return pids
	}})
	if err != nil {
		return err
	}
	c.layOut()
	err = c.populate()
	populated.Store(true)
	if err != nil {
		c.Abort(ctx)
		c.Remove()
		return err
	}
	return nil
}

// layOut gives each node its name, site and directory.
func (c *Cluster) layOut() {
	r := c.Request
	for _, spec := range r.Groups {
		g := &group{Group: spec}
		for index := range spec.Nodes {
			name := nodeproto.NodeName(spec.Name, index)
			n := &node{index: index, Node: runner.Node{
				Name: name, Dir: filepath.Join(c.Dir, name), Site: c.placement.Site(len(c.nodes), spec.Ports),
				Group: spec, Late: index >= spec.Nodes-spec.Late, Request: r, Host: c.Host,
			}}
			// Without disks the cluster still starts, and disk faults are refused.
			if n.Disk, n.noDisk = c.placement.Disk(len(c.nodes), n.Dir); n.Disk != nil {
				n.Dir = n.Disk.Dir()
			}
			g.nodes, c.nodes = append(g.nodes, n), append(c.nodes, n)
		}
		c.groups = append(c.groups, g)
	}
}

// populate gives each node its runner and its supervisor. It returns an error for invalid templates of a program, or the machine's
// trouble, before any node starts.
func (c *Cluster) populate() (err error) {
	var supervisors []*supervisor.Supervisor
	c.describePeers()
	for i, g := range c.groups {
		for _, n := range g.nodes {
			if err == nil && infra.IsMarked(n.noDisk) { // the cluster would lack disks for as long as it is reused
				err = clustererr.Prepare("give "+n.Name+" a disk", "", n.noDisk)
			}
			log, place := "", len(supervisors)
			view := func() config.View { return c.peers.Load().view(i, n) }
			if g.Program != nil {
				log = filepath.Join(c.Dir, n.Name+".log")
				p, invalid := runner.NewProgram(n.Node, c.Built[i], view, log)
				if n.runner, g.programs = p, append(g.programs, p); err == nil {
					err = invalid
				}
			} else {
				if n.Late { // the test learns the name now, and the directory is created only on demand
					log = c.Dir + "." + n.Name + ".log"
				}
				identity := func() nodeproto.Identity { return c.peers.Load().identity(i, n, c.Recorder.Test()) }
				b := runner.NewBinary(n.Node, c.Built[i], identity, view, runner.Channel{
					Handler: func() wire.Handler { return control.Handler(c.hub.Load, place) },
					Pending: func() []dump.Pending { return c.hub.Load().Pending(place) },
					Serves:  func() bool { return c.hub.Load().Serves(place) },
					Retire:  func(ctx context.Context) bool { return c.hub.Load().Retire(ctx, place) },
				})
				n.runner, g.binaries = b, append(g.binaries, b)
			}
			n.supervise(c.Recorder, c.witness, log)
			supervisors = append(supervisors, n.supervisor)
		}
	}
	if r := c.Request; r.Binary != nil {
		c.hub.Store(control.NewHub(control.Config{
			Who: r.Who, Groups: r.Groups, Nodes: supervisors, Recorder: c.Recorder, Say: r.Binary.Say, Guard: c.Host.Guard,
			Debugged: len(r.Binary.Debug.Nodes) > 0,
		}))
	}
	return err
}

// Start starts all nodes except the late ones. After an error the caller must call Abort. The error is a *lease.Incomplete if
// only nodes of the test binary have failed.
func (c *Cluster) Start(ctx context.Context) error {
	c.isIdleBinary.Store(c.Request.TakesTurns())
	return c.inOrder(ctx, (*group).start)
}

// Abort stops the nodes after Start has failed.
func (c *Cluster) Abort(ctx context.Context) {
	c.commandAll(c.nodes, func(n *node, control *supervisor.Control) error {
		n.runner.Abort(ctx, control)
		return nil
	})
	c.sweep()
}

// Stop stops all nodes permanently. Nodes that do not exit in time are killed.
func (c *Cluster) Stop(ctx context.Context) {
	const why = "stopped: its cluster has ended"
	var r lease.Report
	if c.isIdleBinary.Load() {
		r.Problems = c.endIdle(ctx)
	}
	c.commandAll(c.nodes, func(_ *node, control *supervisor.Control) error {
		defer control.Close()
		if c.Request.Disposable {
			return control.Discard(ctx, why)
		}
		return control.Stop(ctx, why)
	})
	c.sweep()
	for _, n := range c.nodes {
		c.assertions(ctx, n, c.unreported(n), cmp.Or(c.Recorder.Test(), "cluster "+c.ID), &r)
	}
	r.Problems = append(r.Problems, c.witness.Review()...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.crashes = append(r.Problems, c.crashes...)
}

// Remove deletes the network, the disks and the files, after Stop or Abort.
func (c *Cluster) Remove() {
	c.placement.Close()
	for _, n := range c.nodes {
		if n.Disk != nil {
			n.Disk.Close()
		}
		n.runner.Remove(n.supervisor.LogFile())
	}
	c.Host.Engine.Discard(c.Dir)
}

// command runs one of the cluster's own commands on a node. No lease is responsible for a process that crashes while such a
// command stops it, so the cluster keeps the problems that its own witness reports.
func (c *Cluster) command(n *node, f func(*supervisor.Control) error) error {
	return n.supervisor.Do(func(control *supervisor.Control) error {
		p := control.Current()
		if !p.Running() {
			return f(control)
		}
		err := f(control)
		if e := p.Exit(); e != nil && e.Verdict.IsCrash() {
			end := n.ending(e, supervisor.Holder{Test: c.Recorder.Test()})
			end.Moment = exit.InTeardown
			if !c.witness.Unexpected(end) {
				return err
			}
			crashes := c.witness.Report(end)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.crashes = append(c.crashes, crashes...)
		}
		return err
	})
}

func (c *Cluster) commandAll(nodes []*node, f func(*node, *supervisor.Control) error) error {
	return each(nodes, func(i int) error {
		return c.command(nodes[i], func(control *supervisor.Control) error { return f(nodes[i], control) })
	})
}

// TakeCrashes returns and clears the crashes that occurred while the cluster itself stopped nodes. After Stop, the result also
// has the broken assertions that no lease has reported.
func (c *Cluster) TakeCrashes() (crashes []lease.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	crashes, c.crashes = c.crashes, nil
	return crashes
}

// sweep kills the processes that exited nodes have left outside their process groups, and describes them.
func (c *Cluster) sweep() []string {
	var exited []engine.Node
	for _, n := range c.nodes {
		exited = append(exited, n.supervisor.Unswept()...)
	}
	if exited == nil {
		return nil
	}
	return c.placement.Engine.Sweep(exited)
}

// Damaged reports whether a lease has damaged the files of a node, or moved one. Other nodes may have copied
// those files, or stored the address, so no reset can be trusted. Nodes of the test binary cannot be repaired either.
func (c *Cluster) Damaged() bool {
	return c.spoiled.Load() || c.Request.Binary != nil && c.NeedsRepair()
}

// Describe returns the cluster's programs and nodes as they are now.
func (c *Cluster) Describe() lease.Info {
	info := lease.Info{ID: c.ID, Program: c.Request.Programs(), Build: lease.BuildID(c.Built), Secrets: secret.Known()}
	for _, x := range c.Built {
		if x != nil {
			info.Inputs = append(info.Inputs, x.Inputs...)
		}
	}
	for _, n := range c.nodes {
		info.Nodes = append(info.Nodes, n.describe())
	}
	return info
}
