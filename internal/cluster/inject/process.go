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
	node, args := c.Node(), c.Op.Args
	if c.Kind.Life.Fate == fault.Restarted {
		done := p.Witness.Restarting(ctx, c.Op.Nodes[0], c.Damaged)
		defer func() { done(err) }()
	}
	before, _ := p.Look(node) // if the owner is gone, the op fails too, and says why
	if before.Up && p.Info.Nodes[node].Embedded && slices.Contains([]string{fault.Kill, fault.Pause, fault.PowerOff}, c.Op.Kind) {
		simulated.NoteVictim(before.PID, p.Calls.Serves(node))
	}
	switch c.Op.Kind {
	case fault.Kill:
		r.Hits = p.count(node, before)
		_, err = p.Act(ctx, node, lease.Kill)
	case fault.Pause:
		r.Hits = p.count(node, before)
		_, err = p.Act(ctx, node, lease.Pause)
	case fault.Resume:
		_, err = p.Act(ctx, node, lease.Resume)
	case fault.Stop:
		if before.Up {
			r.Hits = 1
		}
		_, err = p.Act(ctx, node, lease.Stop)
	case fault.Restart:
		r.Hits = 1
		if args.Start != nil {
			_, err = p.Do(ctx, lease.Op{Kind: lease.Start, Node: node, Settings: *args.Start})
		} else {
			_, err = p.Act(ctx, node, lease.Restart)
		}
	case fault.Move:
		r.Hits, err = 1, p.move(ctx, node)
	case fault.Signal:
		r.Hits = 1
		_, err = p.Do(ctx, lease.Op{Kind: lease.Signal, Node: node, Name: args.Signal})
	case fault.RestartAs:
		r.Hits, err = 1, p.restartAs(ctx, c)
	case fault.Failpoint:
		r.Count = func() int64 { return p.evaluations(node, args.Name) }
		_, err = p.Do(ctx, lease.Op{Kind: lease.SetFailpoint, Node: node, Name: args.Name, Terms: args.Terms})
	case fault.Preempt:
		reply, err := p.Do(ctx, preemptOp(lease.Preempt, c.Entry))
		return fault.Result{Hits: int64(len(reply.Parked)), Detail: preempt.Goroutines(reply.Parked)}, failed(c, err)
	case fault.Release:
		_, err := p.Do(ctx, lease.Op{Kind: lease.Unpark, Node: node, Preempt: preempt.Request{ID: c.Op.Undoes}})
		return r, failed(c, err)
	case fault.PowerOff:
		r, err = p.powerOff(c)
	case fault.FlipBits, fault.Truncate:
		return p.damage(ctx, c)
	case fault.Replace:
		r.Hits = 1
		_, err = p.Act(ctx, node, lease.Replace)
	default:
		return r, failed(c, errors.ErrUnsupported)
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

func preemptOp(kind lease.Kind, e fault.Entry) lease.Op {
	op := e.Op
	return lease.Op{Kind: kind, Node: e.Targets[0].From, Preempt: preempt.Request{
		ID: op.ID, Sites: op.Sites, Fraction: op.Args.Fraction, Rare: op.Args.Rare, Limit: op.Args.Goroutines, Window: op.Args.Window, Seed: op.Seed,
	}}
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

func (p processes) restartAs(ctx context.Context, c fault.Change) error {
	cfg, name := p.Config, c.Op.Args.Program
	as := cfg.Programs[name]
	if as == nil {
		return fmt.Errorf("%s: %s has no [program.%s]; it has %s", c.Do, cfg.File, name, strings.Join(slices.Sorted(maps.Keys(cfg.Programs)), ", "))
	}
	if p.Adapt != nil {
		as = p.Adapt(c.Node(), as)
	}
	r, err := p.Do(ctx, lease.Op{Kind: lease.RestartAs, Node: c.Node(), As: lease.As{
		Program: as, Dir: filepath.Dir(cfg.File), Ready: cfg.ReadyTimeout(as.Ready), Grace: cfg.Grace(as.Stop),
	}})
	inputs.Touch(r.Inputs...)
	return err
}

func (p processes) move(ctx context.Context, node int) error {
	r, err := p.Do(ctx, lease.Op{Kind: lease.Move, Node: node})
	if err == nil {
		p.Moved(node, r.Node)
	}
	return err
}

// countTimeout limits the request to a process for the hits of a failpoint.
const countTimeout = 10 * time.Second

func (p processes) evaluations(node int, name string) int64 {
	ctx, cancel := context.WithTimeout(context.Background(), countTimeout)
	defer cancel()
	return p.Hits(ctx, lease.Op{Kind: lease.FailpointHits, Node: node, Name: name})
}

func (p processes) powerOff(c fault.Change) (r fault.Result, err error) {
	reply, err := p.onDisk(lease.Op{Kind: lease.PowerOff, Node: c.Node(), Seed: c.Op.Seed})
	lost := reply.Lost
	if err != nil {
		return fault.Result{Hits: fault.Unknown}, failed(c, err)
	}
	p.lostPower(c.Node(), time.Now())
	for _, f := range lost.Files {
		r.Hits += f.Bytes
	}
	r.Hits, r.Detail = cmp.Or(r.Hits, int64(len(lost.Names))), lost
	return r, nil
}
