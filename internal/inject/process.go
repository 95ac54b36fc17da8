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

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/cluster"
	"github.com/distkit/dist/runtime/program"
	"github.com/distkit/dist/runtime/volume"
)

// processes executes the ops on a node's processes.
type processes struct{ Lease }

func (p processes) Execute(ctx context.Context, c fault.Change) (r fault.Result, err error) {
	node, args := c.Node(), c.Op.Args
	before, _ := p.state(node) // without an owner the op fails, too, and says why
	switch c.Op.Kind {
	case fault.Kill:
		r.Hits = p.count(node, before)
		_, err = p.Act(ctx, node, cluster.Kill)
	case fault.Pause:
		r.Hits = p.count(node, before)
		_, err = p.Act(ctx, node, cluster.Pause)
	case fault.Resume:
		_, err = p.Act(ctx, node, cluster.Resume)
	case fault.Stop:
		if before.Up {
			r.Hits = 1
		}
		_, err = p.Act(ctx, node, cluster.Stop)
	case fault.Restart:
		r.Hits = 1
		_, err = p.Act(ctx, node, cluster.Restart)
	case fault.RestartAs:
		r.Hits, err = 1, p.restartAs(ctx, c)
	case fault.Failpoint:
		r.Count = func() int64 { return p.evaluations(node, args.Name) }
		err = p.Failpoint(ctx, node, args.Name, args.Terms)
	case fault.PowerOff:
		r, err = p.powerOff(ctx, c)
	case fault.FlipBits, fault.Truncate:
		return p.damage(ctx, c)
	case fault.Replace:
		r.Hits = 1
		_, err = p.Act(ctx, node, cluster.Replace)
	default:
		return r, failed(c, errors.ErrUnsupported)
	}
	after, unknown := p.state(node)
	r.PID = after.PID
	// A restart that fails has still ended the old process, and its faults.
	r.Anyway = c.Kind.Needs&fault.NeedRunning == 0 && unknown == nil && before.Up && !after.Up
	// A new node that does not start has replaced the old one all the same.
	r.Anyway = r.Anyway || c.Op.Kind == fault.Replace && unknown == nil && !after.Up
	if crashedAtStart(c, err) {
		r.Anyway = true
		return r, fault.Excused(err)
	}
	return r, excuse(c, err)
}

// Close leaves the nodes to their cluster, which repairs them before another test gets them.
func (processes) Close() error { return nil }

// count returns how many processes a signal to a node is about to reach.
func (p processes) count(node int, s cluster.State) int64 {
	switch {
	case !s.Up:
		return 0
	case p.Info().Nodes[node].In != "":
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
	_, inputs, err := p.RestartAs(ctx, c.Node(), cluster.As{
		Program: as, Dir: filepath.Dir(cfg.File), Ready: cfg.ReadyTimeout(as.Ready), Grace: cfg.Grace(as.Stop),
	})
	program.Touch(inputs)
	return err
}

func (p processes) evaluations(node int, name string) int64 {
	counter, ok := p.Lease.Lease.(interface {
		FailpointHits(ctx context.Context, node int, name string) int64
	})
	if !ok {
		return fault.Unknown
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	return counter.FailpointHits(ctx, node, name)
}

func (p processes) powerOff(ctx context.Context, c fault.Change) (r fault.Result, err error) {
	var lost volume.Lost
	err = p.onDisk(func(own *cluster.Hold) (err error) {
		lost, err = own.PowerOff(ctx, c.Node(), c.Op.Seed)
		return err
	})
	if err != nil {
		return fault.Result{Hits: fault.Unknown}, failed(c, err)
	}
	for _, f := range lost.Files {
		r.Hits += f.Bytes
	}
	r.Hits, r.Detail = cmp.Or(r.Hits, int64(len(lost.Names))), lost
	return r, nil
}
