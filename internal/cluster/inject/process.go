package inject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/runtime/diagnostics"
)

// processes executes the ops on a node's processes.
type processes struct{ Lease }

func (p processes) Execute(ctx context.Context, c fault.Change) (r fault.Result, err error) {
	node := c.Node()
	if c.Kind.LifeCycle.Fate == fault.Restarted {
		done := p.Witness.Restarting(ctx, c.Op.Nodes[0], c.Damaged)
		defer func() { done(err) }()
	}
	before, _ := p.Look(node) // if the owner is gone, the op fails too, and says why
	if before.Up && p.Info.Nodes[node].Embedded && slices.Contains([]string{fault.Kill, fault.Pause, fault.PowerOff}, c.Op.Kind) {
		simulated.NoteTarget(before.PID, p.Calls.Serves(node))
	}
	op := lease.Op{Kind: lease.Inject, Node: node, Fault: c.Op}
	switch r.Hits = 1; c.Op.Kind {
	case fault.FlipBits, fault.Truncate:
		return p.damage(ctx, c)
	case fault.Kill, fault.Pause:
		r.Hits = p.count(node, before)
	case fault.Stop:
		if !before.Up {
			r.Hits = 0
		}
	case fault.Resume, fault.Release:
		r.Hits = 0
	case fault.Failpoint:
		r.Hits, r.Count = 0, func() int64 { return p.evaluations(node, c.Op.Args.Name) }
	case fault.RestartAs:
		if op.As, err = p.successor(c); err != nil {
			return r, err
		}
	}

	reply, err := p.Do(ctx, op)
	inputs.Touch(reply.Inputs...)
	switch c.Op.Kind {
	case fault.Preempt:
		return fault.Result{Hits: int64(len(reply.Parked)), Detail: preempt.Goroutines(reply.Parked)}, failed(c, err)
	case fault.Release:
		return r, failed(c, err)
	case fault.PowerOff:
		r, err = p.poweredOff(c, reply.Lost, err)
	case fault.Move:
		if err == nil {
			p.Moved(node, reply.Node)
		}
	}
	after, unknown := p.Look(node)
	r.PID = after.PID
	// A restart that fails has still terminated the old process, and so ended its faults.
	r.Anyway = c.Kind.Needs&fault.NeedRunning == 0 && unknown == nil && before.Up && !after.Up
	// A new node that does not start has replaced the old one all the same.
	r.Anyway = r.Anyway || c.Op.Kind == fault.Replace && unknown == nil && !after.Up
	if crashedAtStart(c, err) {
		r.Anyway = true
		return r, fault.Excused(err)
	}
	p.nameUnreachablePeers(c, err)
	return r, excuse(c, err)
}

// nameUnreachablePeers adds to the diagnosis of a node that has not become ready the peers from which faults were keeping it.
// The cluster's owner names those that are down.
func (p processes) nameUnreachablePeers(c fault.Change, err error) {
	d, ok := errors.AsType[*diagnostics.Diagnosis](err)
	if !ok || d.Code != diagnostics.ProgramNotReady {
		return
	}
	node, cut := c.Node(), c.Before.Links(fault.Held|fault.Broken)
	var peers []string
	for i, peer := range p.Info.Nodes {
		state, _ := p.Look(i)
		if i != node && (state.Paused || cut[fault.Target{From: node, To: i}] || cut[fault.Target{From: i, To: node}]) {
			peers = append(peers, peer.Name)
		}
	}
	if peers != nil {
		d.Remedies = slices.Insert(d.Remedies, 0, fmt.Sprintf("%s could not reach %s: if it needs its peers to become ready, end the fault first, or pass dist.NoWait to Node.Start",
			c.Op.Nodes[0], nodeset.Format(peers)))
	}
}

// Close leaves the nodes to their cluster, which repairs them before another test gets them.
func (processes) Close() error { return nil }

// count returns how many processes a signal to a node is about to reach.
func (p processes) count(node int, s lease.State) int64 {
	switch {
	case !s.Up:
		return 0
	case simulated.On:
		return 1
	case p.Info.Nodes[node].In != "":
		return fault.Unknown
	}
	return groupSize(s.PID)
}

// successor returns the program that a node is to be restarted as.
func (p processes) successor(c fault.Change) (lease.As, error) {
	cfg, name := p.Config, c.Op.Args.Program
	as := cfg.Programs[name]
	if as == nil {
		return lease.As{}, fmt.Errorf("%s: %s has no [program.%s]; it has %s", c.Do, cfg.File, name, strings.Join(slices.Sorted(maps.Keys(cfg.Programs)), ", "))
	}
	if p.Adapt != nil {
		as = p.Adapt(c.Node(), as)
	}
	return lease.As{Program: as, Dir: filepath.Dir(cfg.File), Ready: cfg.ReadyTimeout(as.Ready), Grace: cfg.Grace(as.Stop)}, nil
}

// countTimeout limits the request to a process for the hits of a failpoint.
const countTimeout = 10 * time.Second

func (p processes) evaluations(node int, name string) int64 {
	ctx, cancel := context.WithTimeout(context.Background(), countTimeout)
	defer cancel()
	return p.Hits(ctx, lease.Op{Kind: lease.FailpointHits, Node: node, Name: name})
}

// poweredOff turns the outcome of a power failure into a result.
func (p processes) poweredOff(c fault.Change, lost volume.Lost, err error) (r fault.Result, _ error) {
	if err != nil {
		return fault.Result{Hits: fault.Unknown}, failed(c, withDiskRemedy(err))
	}
	p.lostPower(c.Node(), time.Now())
	for _, f := range lost.Files {
		r.Hits += f.Bytes
	}
	r.Hits, r.Detail = cmp.Or(r.Hits, int64(len(lost.Names))), lost
	return r, nil
}
